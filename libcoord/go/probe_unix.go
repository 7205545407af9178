//go:build unix

package coord

import (
	"net"
	"syscall"
)

const canProbe = true

// isQuiet reports whether the peer of an idle connection has neither closed it
// nor sent anything. It does not wait, and it may consume a byte.
func isQuiet(conn net.Conn) bool {
	raw, err := conn.(syscall.Conn).SyscallConn()
	if err != nil {
		return false
	}
	var outcome error
	err = raw.Control(func(fd uintptr) { _, outcome = syscall.Read(int(fd), make([]byte, 1)) })
	return err == nil && outcome == syscall.EAGAIN
}
