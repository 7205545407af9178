package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	holdersCount = 5
	holderLives  = 100 * time.Millisecond // at least: the successor is in line by then
	heldLock     = "/bench/holder-killed"
)

// hold takes the lock with the shortest lease, prints that lease, and stays until its input ends.
func hold() {
	c := placed(1)[0]
	granted, err := c.Grant(always, 1) // the server raises it to its minimum
	must(err, "open a session")
	session, err := concurrency.NewSession(c, concurrency.WithLease(granted.ID))
	must(err, "keep a session alive")
	must(concurrency.NewMutex(session, heldLock).Lock(always), "acquire")
	fmt.Println(granted.TTL * 1000)
	_, _ = io.Copy(io.Discard, os.Stdin)
	os.Exit(1)
}

// holderKilled has the shape of tools/bench/holder.c.
func holderKilled() {
	lock := concurrency.NewMutex(openSession(placed(1)[0]), heldLock)
	took := make([]time.Duration, countOr(holdersCount))
	leaseMs := 0
	for i := range took {
		arguments := append([]string{}, os.Args[1:len(os.Args)-1]...)
		holder := exec.Command("/proc/self/exe", append(arguments, "hold")...)
		holder.Stderr = os.Stderr
		_, err := holder.StdinPipe()
		must(err, "start a holder")
		output, err := holder.StdoutPipe()
		must(err, "start a holder")
		must(holder.Start(), "start a holder")
		_, err = fmt.Fscan(output, &leaseMs)
		must(err, "the holder did not get the lock")
		killed := make(chan time.Time, 1)
		time.AfterFunc(holderLives+phase(time.Duration(leaseMs/3)*time.Millisecond, i, len(took)), func() {
			killed <- time.Now()
			must(holder.Process.Kill(), "kill")
		})
		must(lock.Lock(always), "acquire")
		if len(killed) == 0 {
			fail("two holders at once")
		}
		took[i] = time.Since(<-killed)
		must(lock.Unlock(always), "release")
		_ = holder.Wait()
	}
	line["ops"] = len(took)
	line["lease_ms"] = leaseMs
	tellShape(2, 1)
	tellLatencies("", took)
}
