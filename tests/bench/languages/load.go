// The load for Go, on Coord or on etcd. README.md has its protocol.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"sync"
	"time"

	"coord.example/coord"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

type operation func(path string)

var ctx = context.Background()

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func onCoord() (lock, read operation) {
	cell := coord.New("")
	lock = func(path string) {
		must(cell.WithLock(ctx, path, func(context.Context, coord.Grant) error { return nil }, coord.Transient))
	}
	read = func(path string) {
		_, err := cell.Get(ctx, path)
		must(err)
	}
	return lock, read
}

func onEtcd(endpoint string) (lock, read operation) {
	config := clientv3.Config{Endpoints: []string{endpoint}}
	if folder := os.Getenv("ETCD_LOAD_TLS"); folder != "" {
		var err error
		config.TLS, err = transport.TLSInfo{CertFile: folder + "/cert.pem", KeyFile: folder + "/key.pem",
			TrustedCAFile: folder + "/ca.pem"}.ClientConfig()
		must(err)
	}
	client, err := clientv3.New(config)
	must(err)
	session, err := concurrency.NewSession(client)
	must(err)
	lock = func(path string) {
		mutex := concurrency.NewMutex(session, path)
		must(mutex.Lock(ctx))
		must(mutex.Unlock(ctx))
	}
	read = func(path string) {
		found, err := client.Get(ctx, path)
		must(err)
		if found.Count != 1 {
			log.Fatal("there is no key ", path)
		}
	}
	return lock, read
}

func measure(do func(worker, number int), workers int, duration, pause time.Duration) []int64 {
	var all []int64
	var mu sync.Mutex
	var running sync.WaitGroup
	end := time.Now().Add(duration)
	for worker := range workers {
		running.Go(func() {
			var times []int64
			for time.Now().Before(end) {
				time.Sleep(pause)
				began := time.Now()
				do(worker, len(times))
				times = append(times, time.Since(began).Microseconds())
			}
			mu.Lock()
			defer mu.Unlock()
			all = append(all, times...)
		})
	}
	running.Wait()
	return all
}

func main() {
	var lock, read operation
	if len(os.Args) > 1 {
		lock, read = onEtcd(os.Args[1])
	} else {
		lock, read = onCoord()
	}
	for {
		var kind, path string
		var workers, durationMs, pauseMs int
		if _, err := fmt.Scanln(&kind, &path, &workers, &durationMs, &pauseMs); err != nil {
			return
		}
		do := func(int, int) { read(path) }
		if kind == "lock" {
			do = func(worker, number int) { lock(fmt.Sprintf("%s-%d-%d", path, worker, number)) }
		}
		times := measure(do, workers, time.Duration(durationMs)*time.Millisecond, time.Duration(pauseMs)*time.Millisecond)
		must(json.NewEncoder(os.Stdout).Encode(times))
	}
}
