package coord_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strconv"
	"time"

	"coord.example/coord"
)

func ExampleCell_WithLock() {
	cell := coord.New("")
	err := cell.WithLock(context.Background(), "/orders/4711", func(ctx context.Context, g coord.Grant) error {
		_, err := cell.Put(ctx, "/shipped/4711", []byte("today"), coord.IfHeld(g))
		return err
	}, coord.Transient, coord.MaxWait(5*time.Second))

	var lost *coord.LostError
	switch {
	case errors.Is(err, coord.ErrTimeout):
		log.Print("somebody else is shipping it")
	case errors.As(err, &lost):
		log.Print("the work was stopped: ", lost.Reason)
	case err != nil:
		log.Fatal(err)
	}
}

func ExampleCell_Lead() {
	cell := coord.New("", coord.OnRetry(func(err error) { log.Print(err) }))
	log.Fatal(cell.Lead(context.Background(), "/scheduler/leader", "10.0.0.7:8080",
		func(ctx context.Context, g coord.Grant) error {
			log.Print("leading with token ", g.Token)
			<-ctx.Done()
			return nil
		}))
}

func ExampleCell_Watch() {
	log.Fatal(coord.New("").Watch(context.Background(), "/app/colour", func(node *coord.Node) error {
		if node != nil {
			fmt.Printf("the colour is %s\n", node.Content)
		}
		return nil
	}))
}

// Each instance registers with Lead on a path of its own, such as /services/api/one.
func ExampleCell_WatchChildren() {
	log.Fatal(coord.New("").WatchChildren(context.Background(), "/services/api", func(instances []coord.Child) error {
		for _, instance := range instances {
			if instance.Held {
				fmt.Printf("%s serves at %s\n", instance.Name, instance.Content)
			}
		}
		return nil
	}))
}

// A counter that loses no increment.
func ExampleIfGeneration() {
	cell, ctx := coord.New(""), context.Background()
	for {
		node, err := cell.Get(ctx, "/visits")
		if err != nil {
			log.Fatal(err)
		}
		count, _ := strconv.Atoi(string(node.Content))
		_, err = cell.Put(ctx, "/visits", []byte(strconv.Itoa(count+1)), coord.IfGeneration(node.Generation))
		if !errors.Is(err, coord.ErrBadGeneration) {
			fmt.Println(count+1, err)
			return
		}
	}
}
