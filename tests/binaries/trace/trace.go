// Package trace is the world of both test providers: a log of what they did, as the trace component writes it.
package trace

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"
)

// Log is the path of a file with a line for each creation (+ id), update (~ id) and deletion (- id). An empty one keeps nothing.
type Log string

// Append adds a line.
func (log Log) Append(words ...string) {
	if log == "" {
		return
	}
	file, err := os.OpenFile(string(log), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		panic(err)
	}
	defer file.Close()
	fmt.Fprintln(file, strings.Join(words, " "))
}

// Lines returns all lines.
func (log Log) Lines() []string {
	text, _ := os.ReadFile(string(log))
	return strings.FieldsFunc(string(text), func(c rune) bool { return c == '\n' })
}

// Existing returns the ids of the objects that were created and not deleted.
func (log Log) Existing() (ids []string) {
	lines := log.Lines()
	for _, line := range lines {
		if id, created := strings.CutPrefix(line, "+ "); created && !slices.Contains(lines, "- "+id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// Misbehave does what an object's behavior asks of its creation.
func (log Log) Misbehave(ctx context.Context, behavior string) error {
	switch verb, argument, _ := strings.Cut(behavior, " "); verb {
	case "post":
		resp, err := http.Post(argument, "text/plain", strings.NewReader("created"))
		if err != nil {
			return err
		}
		return resp.Body.Close()
	case "post-and-fail":
		return errors.Join(log.Misbehave(ctx, "post "+argument), errors.New("Failed after a request"))
	case "error":
		return errors.New("Failed on request")
	case "trap":
		panic("crashed on request")
	case "flood":
		fmt.Print(strings.Repeat("more than a pipe holds\n", 200_000))
	case "hang":
		// A test ends the wait by adding a line to the log.
		log.Append("waiting")
		for !slices.Contains(log.Lines(), "proceed") {
			select {
			case <-ctx.Done():
				return fmt.Errorf("Gave up: %w", ctx.Err())
			case <-time.After(20 * time.Millisecond):
			}
		}
	}
	return nil
}
