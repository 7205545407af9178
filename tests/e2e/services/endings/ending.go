// The program of test_endings.py for Go: ending ENDING PATH.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"coord.example/coord"
)

func work(name string) func(context.Context, coord.Grant) error {
	return func(_ context.Context, g coord.Grant) error {
		now := time.Now()
		for end := now.Add(g.SafeFor()); now.Before(end); now = time.Now() {
			fmt.Println(name, now.UnixMilli())
			time.Sleep(50 * time.Millisecond)
		}
		return nil
	}
}

func main() {
	ending, path := os.Args[1], os.Args[2]
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer time.Sleep(time.Second) // other cleanup
	defer stop()
	cell := coord.New("")
	go cell.WithLock(ctx, path+"/lock", work("lock"))
	go cell.Lead(ctx, path+"/lead", "me", work("lead"))
	if ending == "term" {
		<-ctx.Done()
	} else {
		fmt.Scanln()
	}
	switch ending {
	case "close", "term":
		cell.Close()
	case "error":
		panic("uncaught")
	}
}
