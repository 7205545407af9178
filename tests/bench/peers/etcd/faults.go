package main

import (
	"context"
	"fmt"
	"math/rand"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	gapMin       = 25 * time.Millisecond
	gapSpread    = 50 * time.Millisecond
	firstAttempt = 500 * time.Millisecond
	pingAfter    = 10 * time.Second // the shortest that gRPC allows
	pingPatience = time.Second
)

// dialAll uses all servers in turn, and drops a connection that has fallen silent.
func dialAll() *clientv3.Client {
	c, err := clientv3.New(clientv3.Config{Endpoints: asked.endpoints, DialTimeout: dialPatience,
		DialKeepAliveTime: pingAfter, DialKeepAliveTimeout: pingPatience})
	must(err, "connect")
	return c
}

func tellWrite(what string, number int) {
	fmt.Printf("%s %d %.6f\n", what, number, float64(time.Now().UnixMicro())/1e6)
}

// writeUntilDone gives up on a server quickly, and doubles its patience in case all are slow.
func writeUntilDone(c *clientv3.Client, number int) {
	for patience := firstAttempt; ; time.Sleep(firstAttempt / 10) {
		soon, cancel := context.WithTimeout(clientv3.WithRequireLeader(always), patience)
		_, err := c.Put(soon, key(0), value)
		if soon.Err() != nil {
			patience *= 2
		}
		cancel()
		if err == nil {
			tellWrite("done", number)
			return
		}
	}
}

// writeSteadily has the shape of ../../sites/writer.c.
func writeSteadily() {
	c := dialAll()
	for number := 0; ; number++ {
		tellWrite("sent", number)
		go writeUntilDone(c, number)
		time.Sleep(gapMin + time.Duration(rand.Int63n(int64(gapSpread))))
	}
}

// holdUntilLost takes a lock of its own, and exits when the client gives up its lease.
func holdUntilLost() {
	session := openSession(dialAll())
	must(concurrency.NewMutex(session, fmt.Sprint("/held/", os.Getpid())).Lock(always), "acquire")
	fmt.Println("held")
	<-session.Done()
	fail("the lock is lost")
}
