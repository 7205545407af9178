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
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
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

	exitPortTaken = 10 // coordd's exit status

	// At the end of a test, work under a lock gets workTimeout to return unless
	// the test has failed, and as long again while its lock is revoked.
	workTimeout = 5 * time.Second
	revokePause = 200 * time.Millisecond
)

var errPortTaken = errors.New("the ports are taken")

var tokenLine = regexp.MustCompile(`(?m)^http token: (\w+)`)

// supervisor is a shell script that runs its arguments until its input has a
// line or ends. The kernel ends that input when this process dies in any way.
// After such a stop, the script removes the folder $0. It exits with the
// command's status.
const supervisor = `exec 3<&0
trap '' HUP INT
"$@" 3<&- & dev=$!
{ read -r _ <&3; kill $dev; } >/dev/null 2>&1 & reader=$!
exec >/dev/null 2>&1
wait $dev; status=$?
kill $reader; wait
[ $status != 0 ] || command -p rm -rf -- "$0"
exit $status`

// A Server is an empty cell with a gateway, on free loopback ports.
type Server struct {
	// Cell is a client of it.
	Cell *coord.Cell
	// Address is the gateway's, for [coord.New] or COORD_GATEWAY.
	Address string
	// TokenFile has the gateway's token if coordd runs in a container, and is
	// empty otherwise. It is for [coord.TokenFile] or COORD_GATEWAY_TOKEN_FILE.
	TokenFile string

	t        testing.TB
	endpoint string
}

// Start starts "coordd dev", and fails the test if it cannot. The end of the
// test closes the client, stops the server, and removes its data. The server
// also stops if the process panics, times out or is killed.
//
// If work under a lock of [Server.Cell] outlasts the test, its lock is revoked:
// at once if the test has failed, and otherwise after 5 s. The test then waits
// at most 5 s for that work.
func Start(t testing.TB) *Server {
	t.Helper()
	for attempt := 1; ; attempt++ {
		s := &Server{t: t}
		err := s.start()
		if err == nil {
			s.Cell = coord.New(s.Address, coord.TokenFile(s.TokenFile))
			t.Cleanup(s.closeClient)
			return s
		}
		if attempt == maxStarts || !errors.Is(err, errPortTaken) {
			t.Fatalf("coordtest: coordd dev did not start: %v", err)
		}
	}
}

// Revoke takes the lock of path by force, so its holders are warned with the
// reason [coord.Revoked]. It does not wait for them, and the work under the
// lock may call it. If nobody holds the lock, it marks the test as failed.
func (s *Server) Revoke(path string) {
	s.t.Helper()
	if err := s.revoke(path); err != nil {
		s.t.Errorf("coordtest: cannot revoke %q: %v", path, err)
	}
}

func (s *Server) revoke(path string) error {
	return s.ctl(&struct{}{}, "unlock", "--force", "--wait", "0s", "--", path)
}

// ctl runs coordctl, and decodes its JSON into result. It fails only if there
// is none, because "unlock" also exits with 1 while a revoked holder remains.
func (s *Server) ctl(result any, arguments ...string) error {
	var complaint strings.Builder
	c := command(program("coordctl"), append([]string{"--endpoints", s.endpoint, "-o", "json"}, arguments...)...)
	c.Stderr = &complaint
	output, err := c.Output()
	if json.Unmarshal(output, result) != nil {
		return fmt.Errorf("%v: %s", err, complaint.String())
	}
	return nil
}

// closeClient calls Close, which waits for the work under each lock. Work that
// a failed test has left behind may end only when it loses its lock.
func (s *Server) closeClient() {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		s.Cell.Close()
	}()
	grace := workTimeout
	if s.t.Failed() {
		grace = revokePause
	}
	for end := time.Now().Add(grace + workTimeout); !endsWithin(closed, grace); grace = revokePause {
		if time.Now().After(end) {
			s.t.Log("coordtest: work under a lock still runs, although the lock was revoked")
			return
		}
		s.revokeAll()
	}
}

// revokeAll ignores errors, because a holder may release its lock meanwhile.
func (s *Server) revokeAll() {
	var listing struct{ Locks []struct{ Path string } }
	_ = s.ctl(&listing, "locks")
	for _, lock := range listing.Locks {
		_ = s.revoke(lock.Path)
	}
}

func endsWithin(ended <-chan struct{}, limit time.Duration) bool {
	select {
	case <-ended:
		return true
	case <-time.After(limit):
		return false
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
	coordd, err := exec.LookPath(program("coordd"))
	if err != nil {
		return fmt.Errorf("%w; install Coord, or set COORD_BIN", err)
	}
	data := filepath.Join(folder, "cell")
	dev := command("/bin/sh", "-c", supervisor, data, coordd, "dev", "--dir", data, "--members", "1",
		"--port", strconv.Itoa(port), "--http", strconv.Itoa(port+1))
	dev.Stdout, dev.Stderr = log, log
	input, err := dev.StdinPipe()
	if err != nil {
		return err
	}
	if err := dev.Start(); err != nil {
		return err
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = dev.Wait() // its log has the cause
	}()
	s.t.Cleanup(func() {
		_ = input.Close() // Wait may have closed it
		<-ended
	})
	said, err := awaitReady(log.Name(), ended)
	if err == nil {
		return s.saveToken(said, filepath.Join(folder, "token"))
	}
	if endsWithin(ended, readyPause) && dev.ProcessState.ExitCode() == exitPortTaken {
		return fmt.Errorf("%w: %v", errPortTaken, err)
	}
	return err
}

// saveToken copies the token that coordd has printed, if there is one. The
// server's own file may be inside a container.
func (s *Server) saveToken(said []byte, file string) error {
	match := tokenLine.FindSubmatch(said)
	if match == nil {
		return nil
	}
	s.TokenFile = file
	return os.WriteFile(file, match[1], 0o600)
}

// awaitReady returns what coordd has printed until it is ready.
func awaitReady(log string, ended <-chan struct{}) ([]byte, error) {
	for end := time.Now().Add(readyTimeout); ; {
		hasEnded := endsWithin(ended, readyPause)
		said, err := os.ReadFile(log)
		if err != nil || strings.Contains("\n"+string(said), "\nready\n") {
			return said, err
		}
		if hasEnded || time.Now().After(end) {
			return nil, fmt.Errorf("%s", said)
		}
	}
}

func program(name string) string {
	if folder := os.Getenv("COORD_BIN"); folder != "" {
		return folder + "/" + name
	}
	return name
}

func command(name string, arguments ...string) *exec.Cmd {
	c := exec.Command(name, arguments...)
	c.Env = append(os.Environ(), "COORD_TLS=", "COORD_CELL=")
	return c
}
