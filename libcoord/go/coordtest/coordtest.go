// Package coordtest starts a real cell for a test.
//
//	server := coordtest.Start(t)
//	err := server.Cell.WithLock(ctx, "/job", func(ctx context.Context, g coord.Grant) error {
//		server.Revoke("/job")
//		<-ctx.Done()
//		return nil
//	})
//
// It runs coordd and coordctl from the folder COORD_BIN, or else from PATH.
package coordtest

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"coord.example/coord"
)

const (
	// Below the ports that the kernel gives to outgoing connections.
	firstPort, portsCount = 10000, 22000

	maxStarts    = 10 // if the ports are taken
	readyTimeout = time.Minute
	readyPause   = 10 * time.Millisecond
)

// A Server is an empty cell with a gateway, on free loopback ports.
type Server struct {
	// Cell is a client of it.
	Cell *coord.Cell
	// Address is the gateway's, for [coord.New] or COORD_GATEWAY.
	Address string

	t        testing.TB
	endpoint string
}

// Start starts "coordd dev", and fails the test if it cannot. The end of the
// test closes the client, stops the server, and removes its data.
func Start(t testing.TB) *Server {
	t.Helper()
	for attempt := 1; ; attempt++ {
		s := &Server{t: t}
		err := s.start()
		if err == nil {
			s.Cell = coord.New(s.Address, coord.TokenFile(""))
			t.Cleanup(s.Cell.Close)
			return s
		}
		if attempt == maxStarts || !strings.Contains(err.Error(), "is taken") {
			t.Fatalf("coordtest: coordd dev did not start: %v", err)
		}
	}
}

// Revoke takes the lock of path by force, so its holders are warned with the
// reason [coord.Revoked]. It does not wait for them, and the work under the
// lock may call it. If nobody holds the lock, it marks the test as failed.
func (s *Server) Revoke(path string) {
	s.t.Helper()
	said, err := command("coordctl", "--endpoints", s.endpoint, "unlock", "--force", "--wait", "0s", "--", path).CombinedOutput()
	if err != nil && !strings.Contains(string(said), ": revoked, but session") {
		s.t.Errorf("coordtest: cannot revoke %q: %v: %s", path, err, said)
	}
}

func (s *Server) start() error {
	var random uint32
	if err := binary.Read(rand.Reader, binary.BigEndian, &random); err != nil {
		return err
	}
	port, folder := firstPort+int(random%portsCount), s.t.TempDir()
	s.endpoint, s.Address = fmt.Sprint("127.0.0.1:", port), fmt.Sprint("http://127.0.0.1:", port+1)
	log, err := os.Create(filepath.Join(folder, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	dev := command("coordd", "dev", "--dir", filepath.Join(folder, "cell"), "--members", "1",
		"--port", strconv.Itoa(port), "--http", strconv.Itoa(port+1))
	dev.Stdout, dev.Stderr = log, log
	if err := dev.Start(); err != nil {
		return fmt.Errorf("%w; install Coord, or set COORD_BIN", err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = dev.Wait() // its log has the cause
	}()
	s.t.Cleanup(func() {
		_ = dev.Process.Signal(syscall.SIGTERM) // it may have ended
		<-ended
	})
	return awaitReady(log.Name(), ended)
}

func awaitReady(log string, ended <-chan struct{}) error {
	for end := time.Now().Add(readyTimeout); ; {
		hasEnded := false
		select {
		case <-ended:
			hasEnded = true
		case <-time.After(readyPause):
		}
		said, err := os.ReadFile(log)
		if err != nil || strings.Contains("\n"+string(said), "\nready\n") {
			return err
		}
		if hasEnded || time.Now().After(end) {
			return fmt.Errorf("%s", said)
		}
	}
}

func command(name string, arguments ...string) *exec.Cmd {
	if folder := os.Getenv("COORD_BIN"); folder != "" {
		name = folder + "/" + name
	}
	c := exec.Command(name, arguments...)
	c.Env = append(os.Environ(), "COORD_TLS=", "COORD_CELL=")
	return c
}
