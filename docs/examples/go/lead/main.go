package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"coord.example/coord"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cell := coord.New("", coord.OnRetry(func(err error) { log.Print(err) }))
	err := cell.Lead(ctx, "/scheduler/leader", "10.0.0.7:8080", schedule)
	if ctx.Err() == nil {
		log.Fatal(err)
	}
}

func schedule(ctx context.Context, g coord.Grant) error {
	for {
		fmt.Println("leading with the token", g.Token)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second):
		}
	}
}
