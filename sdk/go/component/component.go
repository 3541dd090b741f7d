//go:build wasip1

// Package component exports a Terraform provider as pravo's provider world.
//
// No provider imports it. The build adds a file to package main that calls [SetMain], and replaces the gRPC servers of
// terraform-plugin-go with ones that call [Serve].
package component

import (
	"context"
	"errors"
	"os"
	"runtime"
	"time"
	_ "time/tzdata" // a component cannot read the system's time zones
	"unsafe"

	"github.com/hashicorp/terraform-plugin-log/tflog"
	"github.com/hashicorp/terraform-plugin-log/tfsdklog"

	"pravo.dev/sdk/go/internal/abi"
	"pravo.dev/sdk/go/internal/adapter"
	_ "pravo.dev/sdk/go/internal/files" // linked to by package syscall
	"pravo.dev/sdk/go/internal/host"
	"pravo.dev/sdk/go/internal/logs"
	_ "pravo.dev/sdk/go/internal/transport" // linked to by net/http
)

// The linker sets these from the provider's settings.
var version, concurrent, formerNames, confirmsCreate string

// stopInterval is how often a call that waits asks whether the operator has interrupted the run.
const stopInterval = 100 * time.Millisecond

var (
	providerMain func()
	servers      = make(chan any)

	// These are set by the first call.
	provider *adapter.Provider
	root     context.Context

	// pins keeps the result of the last call until the host has read it.
	pins abi.Pins

	// ballast makes collections rarer. The SDKs allocate much and keep little, so collecting would otherwise take
	// half of the time. A higher GOGC would also multiply the heap of a large provider, whose memory is limited.
	ballast = make([]byte, 8<<20)
)

// SetMain registers the provider's main function, which the first call runs.
func SetMain(main func()) {
	providerMain = main
}

// Serve receives the provider's server from its main function. It blocks forever, so that what main has deferred
// does not run.
func Serve(server any) {
	servers <- server
	select {}
}

func start() error {
	// The SDKs get no logger, because their traces cost more than the calls themselves.
	root = tfsdklog.NewRootProviderLogger(context.Background(), tflog.WithoutLocation())
	go func() {
		providerMain()
		close(servers)
	}()
	server, ok := <-servers
	if !ok {
		return errors.New("the provider's main function returned without serving a provider")
	}
	var err error
	provider, err = adapter.New(root, server)
	return err
}

// export runs the body of an export, and returns the address of its result.
func export[Result any](run func(context.Context) Result) unsafe.Pointer {
	pins = nil
	logs.Reset()
	if provider == nil {
		check(start())
	}
	result := interruptible(run)
	runtime.KeepAlive(ballast)
	pins = append(pins, unsafe.Pointer(&result))
	abi.FreeArguments()
	return unsafe.Pointer(&result)
}

// interruptible cancels the context of run if the operator interrupts it. As in Terraform, calls that start after an
// interrupt are left alone, since they clean up.
func interruptible[Result any](run func(context.Context) Result) Result {
	ctx, cancel := context.WithCancel(root)
	defer cancel()
	if host.Stopping() {
		return run(ctx)
	}
	var poll *time.Timer
	poll = time.AfterFunc(stopInterval, func() {
		switch {
		case ctx.Err() != nil:
		case host.Stopping():
			cancel()
			provider.Stop(root)
		default:
			poll.Reset(stopInterval)
		}
	})
	defer poll.Stop()
	return run(ctx)
}

// check ends the instance after an error that no diagnostic can carry. pravo shows what it prints.
func check(err error) {
	if err != nil {
		logs.Reset()
		println(err.Error())
		os.Exit(1)
	}
}
