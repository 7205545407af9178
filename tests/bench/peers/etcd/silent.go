package main

import (
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	silencesCount = 10
	inLine        = 500 * time.Millisecond
	renewal       = leaseSeconds * time.Second / 3
	stopped       = 5 * time.Millisecond
	silentLock    = "/bench/silent-lock"
)

// silenceOnce adds a time for each prefix of a field. The clients are at a follower, which spares
// them their own timeout.
func silenceOnce(after time.Duration, took map[string][]time.Duration) {
	leading := leader()
	follower := asked.endpoints[(leading+1)%len(asked.endpoints)]
	writer, holder, waiter, watcher := dial(follower), dial(follower), dial(follower), dial(follower)
	held := concurrency.NewMutex(openSession(holder), silentLock)
	awaited := concurrency.NewMutex(openSession(waiter), silentLock)
	untilWritten(writer)
	must(held.Lock(always), "acquire")
	done := map[string]chan time.Time{}
	start := func(prefix string, play func()) {
		at := make(chan time.Time, 1)
		done[prefix] = at
		go func() { play(); at <- time.Now() }()
	}
	start("waiter_", func() { must(awaited.Lock(always), "acquire") })
	start("watcher_", func() {
		if len((<-watcher.Watch(always, key(0))).Events) == 0 {
			fail("a watch ended")
		}
	})
	time.Sleep(after)
	began := time.Now()
	must(syscall.Kill(pidOf(leading+1), syscall.SIGSTOP), "stop the leader")
	time.Sleep(stopped)
	start("", func() { untilWritten(writer) })
	start("holder_", func() { untilDone(held.Unlock) })
	for prefix, at := range done {
		waited := (<-at).Sub(began)
		if waited < 0 {
			fail("a client did not wait")
		}
		took[prefix] = append(took[prefix], waited)
	}
	leaveSessions()
	must(syscall.Kill(pidOf(leading+1), syscall.SIGCONT), "resume the leader")
	time.Sleep(restartedPause)
	hangUp([]*clientv3.Client{writer, holder, waiter, watcher})
}

// leaderSilent has the shape of tools/bench/silence.c.
func leaderSilent() {
	took, count := map[string][]time.Duration{}, countOr(silencesCount)
	for i := 0; i < count; i++ {
		silenceOnce(inLine+phase(renewal, i, count), took)
	}
	line["ops"] = count
	tellShape(len(took), 1)
	for prefix, each := range took {
		tellLatencies(prefix, each)
	}
}
