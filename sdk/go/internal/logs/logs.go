//go:build wasip1

// Package logs passes what a provider prints on to pravo's log.
package logs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pravo.dev/sdk/go/internal/host"
)

// budget is how much one call may log. The host fails a call that logs twice as much.
const budget = 512 << 10

var (
	spent int
	// last is the call's latest message, if it could be the reason for an exit.
	last string
)

// Reset prepares for the next call.
func Reset() {
	spent, last = 0, ""
}

// Forward logs one write to a standard stream. It may hold a whole response, so it is kept out of the output that
// pravo shows after a crash. The runtime prints a panic without passing through here.
func Forward(b []byte) {
	message := string(bytes.TrimSpace(b))
	label, isEntry := labelOf(message), strings.HasPrefix(message, `{"@`)
	if last = ""; !isEntry && (label == "" || label == "error") {
		last = message
	}
	if spent >= budget {
		return
	}
	level := levelOf(label)
	if entry := map[string]any(nil); isEntry && json.Unmarshal(b, &entry) == nil {
		level, message = levelOf(entry["@level"]), format(entry)
	}
	if spent += len(message) + 1; spent >= budget {
		level, message = host.Warn, "the rest of this call's log is too long and was dropped"
	}
	host.Log(level, message)
}

// PrintLast is called before an exit, so that pravo shows the message of [log.Fatal].
func PrintLast() {
	if last != "" {
		println(last)
	}
}

// labelOf returns the level in the first brackets of a message, as in "15:04:05 [WARN] text", or else "".
func labelOf(message string) string {
	_, rest, _ := strings.Cut(message, "[")
	switch label, _, _ := strings.Cut(rest, "]"); label {
	case "TRACE", "DEBUG", "INFO", "WARN", "ERROR":
		return strings.ToLower(label)
	}
	return ""
}

func levelOf(name any) host.Level {
	switch name {
	case "trace":
		return host.Trace
	case "info":
		return host.Info
	case "warn":
		return host.Warn
	case "error":
		return host.Error
	default:
		return host.Debug
	}
}

func format(entry map[string]any) string {
	line := fmt.Append(nil, entry["@message"])
	for _, key := range slices.Sorted(maps.Keys(entry)) {
		if !strings.HasPrefix(key, "@") {
			line = fmt.Appendf(line, " %s=%v", key, entry[key])
		}
	}
	return string(line)
}
