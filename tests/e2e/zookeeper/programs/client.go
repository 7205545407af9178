// A short program for go-zookeeper. test_foreign_clients.py has its output.
package main

import (
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/samuel/go-zookeeper/zk"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	conn, _, err := zk.Connect(strings.Split(os.Args[1], ","), 30*time.Second)
	must(conn, err)
	defer conn.Close()
	open := zk.WorldACL(zk.PermAll)

	must(conn.Create("/app", []byte("one"), 0, open))
	fmt.Println("made", must(conn.Create("/app/n-", nil, zk.FlagEphemeral|zk.FlagSequence, open)))
	data, stat, events, err := conn.GetW("/app")
	fmt.Printf("read %s, version %d, children %d\n", must(data, err), stat.Version, stat.NumChildren)
	must(conn.Set("/app", []byte("two"), 0))
	fmt.Printf("event %d\n", (<-events).Type)
	if _, err := conn.Set("/app", []byte("bad"), 0); err == zk.ErrBadVersion {
		fmt.Println("stale write refused: 1")
	}

	results := must(conn.Multi(&zk.CheckVersionRequest{Path: "/app", Version: 1},
		&zk.SetDataRequest{Path: "/app", Data: []byte("three"), Version: -1}))
	fmt.Println("transaction made version", results[1].Stat.Version)

	must(conn, conn.AddAuth("digest", []byte("alice:secret")))
	must(conn.Create("/app/private", nil, 0, zk.AuthACL(zk.PermAll)))
}
