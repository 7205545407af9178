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
	err := cell.Lead(ctx, "/scheduler/leader", "10.0.0.7:8080", func(ctx context.Context, g coord.Grant) error {
		return schedule(ctx, cell, g)
	})
	if ctx.Err() == nil {
		log.Fatal(err)
	}
}

func schedule(ctx context.Context, cell *coord.Cell, g coord.Grant) error {
	for g.Err() == nil {
		now := []byte(time.Now().Format(time.RFC3339))
		if _, err := cell.Put(ctx, "/scheduler/last-run", now, coord.IfHeld(g)); err != nil {
			log.Print(err)
		} else {
			fmt.Println("leading with the token", g.Token)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second):
		}
	}
	return nil
}
