package main

import (
	"context"
	"fmt"
	"log"

	"coord.example/coord"
)

func main() {
	cell := coord.New("") // COORD_GATEWAY, or else 127.0.0.1:7470
	err := cell.WithLock(context.Background(), "/jobs/report", func(ctx context.Context, g coord.Grant) error {
		fmt.Println("alone, with the fencing token", g.Token)
		return nil // Real work passes ctx on, and checks g.Err() before each step.
	})
	if err != nil {
		log.Fatal(err)
	}
}
