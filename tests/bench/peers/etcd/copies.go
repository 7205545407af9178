package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	membersPrefix = "/service/members/orders-7d9f8b6c5d-"
	copyAddress   = "10.1.2.3:8080"
	copyStep      = 500 * time.Millisecond
	copyPoll      = 2 * time.Millisecond
)

// A serviceCopy does with etcd what one copy of ../../copies.c does.
type serviceCopy struct {
	client  *clientv3.Client
	session *concurrency.Session
	stop    context.CancelFunc
	sum     atomic.Int64 // of the numbers of the members that it knows
}

var termsCount atomic.Int64

func memberNumber(key []byte) int64 {
	number, err := strconv.ParseInt(string(key[len(membersPrefix):]), 10, 64)
	must(err, "read a member's number")
	return number
}

// follow reads the members once, and then applies their events.
func (c *serviceCopy) follow(ctx context.Context) {
	listed, err := c.client.Get(ctx, membersPrefix, clientv3.WithPrefix())
	must(err, "read the members")
	members := map[string][]byte{}
	for _, member := range listed.Kvs {
		members[string(member.Key)] = member.Value
		c.sum.Add(memberNumber(member.Key))
	}
	for answer := range c.client.Watch(ctx, membersPrefix, clientv3.WithPrefix(), clientv3.WithRev(listed.Header.Revision+1)) {
		for _, event := range answer.Events {
			if event.Type == clientv3.EventTypeDelete {
				delete(members, string(event.Kv.Key))
				c.sum.Add(-memberNumber(event.Kv.Key))
			} else {
				members[string(event.Kv.Key)] = event.Kv.Value
				c.sum.Add(memberNumber(event.Kv.Key))
			}
		}
	}
}

func (c *serviceCopy) lead(ctx context.Context) {
	election := concurrency.NewElection(c.session, "/service/leader")
	go func() {
		for range election.Observe(ctx) {
		}
	}()
	if election.Campaign(ctx, copyAddress) != nil {
		return
	}
	for termsCount.Add(1); ctx.Err() == nil; time.Sleep(copyStep) {
		fence := clientv3.Compare(clientv3.CreateRevision(election.Key()), "=", election.Rev())
		_, err := c.client.Txn(ctx).If(fence).Then(clientv3.OpPut("/service/checkpoint", "1")).Commit()
		must(err, "write the checkpoint")
	}
}

func startCopy(number int, endpoint string) *serviceCopy {
	ctx, stop := context.WithCancel(always)
	c := &serviceCopy{client: dial(endpoint), stop: stop}
	var err error
	c.session, err = concurrency.NewSession(c.client, concurrency.WithTTL(leaseSeconds))
	must(err, "open a session")
	_, err = c.client.Put(ctx, fmt.Sprintf("%s%05d", membersPrefix, number), copyAddress, clientv3.WithLease(c.session.Lease()))
	must(err, "register")
	go func() {
		for range c.client.Watch(ctx, "/service/config", clientv3.WithPrefix()) {
		}
	}()
	go c.follow(ctx)
	go c.lead(ctx)
	return c
}

// copies has the input and the output of ../../copies.c.
func copies() {
	count, first := asked.count, leader()
	endpoint := func(number int) string {
		if asked.placement == "leader" {
			return asked.endpoints[first]
		}
		return asked.endpoints[number%len(asked.endpoints)]
	}
	fleet, started := make([]*serviceCopy, count), count
	for i := range fleet {
		fleet[i] = startCopy(i, endpoint(i))
		for termsCount.Load() == 0 {
			time.Sleep(copyPoll)
		}
	}
	for due := time.Now(); ; {
		for _, c := range fleet {
			for c.sum.Load() != int64((2*started-count)*(count-1)/2) {
				time.Sleep(copyPoll)
			}
		}
		fmt.Println(time.Since(due).Milliseconds(), termsCount.Load())
		var times, intervalMs int
		if _, err := fmt.Scan(&times, &intervalMs); err != nil {
			os.Exit(0)
		}
		interval := time.Duration(intervalMs) * time.Millisecond
		for due = time.Now().Add(-interval); times > 0; times-- {
			due = due.Add(interval)
			time.Sleep(time.Until(due))
			at := 1 + (started-1)%(count-1)
			fleet[at].stop()
			must(fleet[at].session.Close(), "close a session")
			_ = fleet[at].client.Close() // it reports the cancelled watches
			fleet[at] = startCopy(started, endpoint(started))
			started++
		}
	}
}
