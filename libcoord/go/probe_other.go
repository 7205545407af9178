//go:build !unix

package coord

import "net"

// Here an idle connection cannot be examined without waiting.
const canProbe = false

func isQuiet(net.Conn) bool { return false }
