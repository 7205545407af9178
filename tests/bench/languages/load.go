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

// A locker holds a lock for the time of the work. Workers that share a path
// give different contenders.
type locker func(path string, contender int, work time.Duration)

const maxContenders = 8

var ctx = context.Background()

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func onCoord() (lock locker, read operation) {
	cell := coord.New("")
	lock = func(path string, _ int, work time.Duration) {
		must(cell.WithLock(ctx, path, func(context.Context, coord.Grant) error {
			time.Sleep(work)
			return nil
		}, coord.Transient))
	}
	read = func(path string) {
		_, err := cell.Get(ctx, path)
		must(err)
	}
	return lock, read
}

func onEtcd(endpoint string) (lock locker, read operation) {
	config := clientv3.Config{Endpoints: []string{endpoint}}
	if folder := os.Getenv("ETCD_LOAD_TLS"); folder != "" {
		var err error
		config.TLS, err = transport.TLSInfo{CertFile: folder + "/cert.pem", KeyFile: folder + "/key.pem",
			TrustedCAFile: folder + "/ca.pem"}.ClientConfig()
		must(err)
	}
	client, err := clientv3.New(config)
	must(err)
	// The mutexes of one session do not exclude each other.
	var sessions [maxContenders]*concurrency.Session
	for i := range sessions {
		sessions[i], err = concurrency.NewSession(client)
		must(err)
	}
	lock = func(path string, contender int, work time.Duration) {
		mutex := concurrency.NewMutex(sessions[contender], path)
		must(mutex.Lock(ctx))
		time.Sleep(work)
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
	var lock locker
	var read operation
	if len(os.Args) > 1 {
		lock, read = onEtcd(os.Args[1])
	} else {
		lock, read = onCoord()
	}
	for {
		var kind, path string
		var workers, durationMs, pauseMs, workMs int
		if _, err := fmt.Scanln(&kind, &path, &workers, &durationMs, &pauseMs, &workMs); err != nil {
			return
		}
		do := func(int, int) { read(path) }
		switch kind {
		case "contend":
			do = func(worker, _ int) { lock(path, worker, time.Duration(workMs)*time.Millisecond) }
		case "lock":
			do = func(worker, number int) { lock(fmt.Sprintf("%s-%d-%d", path, worker, number), 0, 0) }
		}
		times := measure(do, workers, time.Duration(durationMs)*time.Millisecond, time.Duration(pauseMs)*time.Millisecond)
		must(json.NewEncoder(os.Stdout).Encode(times))
	}
}
