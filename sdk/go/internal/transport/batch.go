//go:build wasip1

package transport

import (
	"context"
	"errors"
	"net/http"
	"runtime"
	"slices"
	"sync"
	"time"

	"pravo.dev/sdk/go/internal/host"
)

// quietTurns is how often the other goroutines get to run without adding a request before a batch is sent.
const quietTurns = 8

type exchange struct {
	ctx     context.Context
	request *host.Request
	outcome chan host.Outcome
}

var (
	mutex sync.Mutex
	queue []exchange
)

// send sends a request together with those of the other goroutines, since none runs while the host is at work.
func send(ctx context.Context, request *host.Request) (*host.Response, error) {
	own := exchange{ctx, request, make(chan host.Outcome, 1)}
	if enqueue(own) == 1 {
		sendAll(gather())
	}
	outcome := <-own.outcome
	// The responses of a batch share one limit of size.
	if outcome.MayFitAlone && request.Method == http.MethodGet {
		sendAll([]exchange{own})
		outcome = <-own.outcome
	}
	if errors.Is(outcome.Err, context.DeadlineExceeded) && hasEnded(ctx) {
		return nil, context.Cause(ctx)
	}
	return outcome.Response, outcome.Err
}

// enqueue returns the new length of the queue.
func enqueue(more ...exchange) int {
	mutex.Lock()
	defer mutex.Unlock()
	queue = append(queue, more...)
	return len(queue)
}

// gather empties the queue once it has stopped growing. This also lets timers fire, as goroutines are not preempted.
func gather() (batch []exchange) {
	for length := 0; length < enqueue(); {
		length = enqueue()
		for range quietTurns {
			runtime.Gosched()
		}
	}
	mutex.Lock()
	defer mutex.Unlock()
	batch, queue = queue, nil
	return batch
}

func sendAll(batch []exchange) {
	batch = slices.DeleteFunc(batch, func(e exchange) bool {
		ended := hasEnded(e.ctx)
		if ended {
			e.outcome <- host.Outcome{Err: context.Cause(e.ctx)}
		}
		return ended
	})
	requests := make([]*host.Request, len(batch))
	for i, e := range batch {
		if deadline, ok := e.ctx.Deadline(); ok {
			e.request.Timeout = max(time.Until(deadline), time.Millisecond)
		}
		requests[i] = e.request
	}
	for i, outcome := range host.SendAll(requests) {
		batch[i].outcome <- outcome
	}
}

// hasEnded reports whether ctx is done. After its deadline, it first waits for the timer that ends it.
func hasEnded(ctx context.Context) bool {
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) <= 0 && ctx.Done() != nil {
		<-ctx.Done()
	}
	return ctx.Err() != nil
}
