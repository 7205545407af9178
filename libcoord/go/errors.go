package coord

import (
	"errors"
	"fmt"
	"net"
)

// A Code is a kind of failure. Test for one with [errors.Is]. The cell has
// further codes, which its reference lists.
type Code string

// The codes that programs usually handle.
const (
	ErrLockHeld      Code = "LOCK_HELD"       // a try found the lock held
	ErrTimeout       Code = "TIMEOUT"         // the time of MaxWait has passed, or the cell was too slow
	ErrLost          Code = "LOST"            // the lock was lost during the work; see LostError
	ErrReleased      Code = "RELEASED"        // the work has returned, so its grant has ended; see Grant.Err
	ErrClosed        Code = "CLOSED"          // Close has ended the campaign or watch
	ErrNoNode        Code = "NO_NODE"         // the node does not exist
	ErrNoLeader      Code = "NOT_HELD"        // nobody leads the election
	ErrNodeExists    Code = "NODE_EXISTS"     // the condition IfAbsent does not hold
	ErrBadGeneration Code = "BAD_GENERATION"  // the condition IfGeneration does not hold
	ErrStale         Code = "STALE_SEQUENCER" // the condition IfHeld does not hold, or a kept lock has ended
	ErrNotEmpty      Code = "NOT_EMPTY"       // the node has children
	ErrInvalid       Code = "INVALID"         // a path, an option or the address is invalid
	ErrUnsupported   Code = "UNSUPPORTED"     // the gateway or the cell is too old for the call
	ErrPermission    Code = "PERMISSION"      // the token or an access list refuses it
	ErrUnreachable   Code = "UNREACHABLE"     // no gateway answers at the address
	ErrUnavailable   Code = "UNAVAILABLE"     // the gateway answers, but the cell does not serve
	ErrMaybeApplied  Code = "MAYBE_APPLIED"   // a write has got no answer, and may have been applied
)

func (c Code) Error() string { return "coord: " + string(c) }

// An Error is a failed call.
type Error struct {
	Path string // that the call was about
	Code Code
	Text string // the cause, for people
	Err  error  // the underlying error, or nil
}

func (e *Error) Error() string {
	if e.Err != nil {
		return fmt.Sprintf("coord: %q: %s: %v", e.Path, e.Text, e.Err)
	}
	return fmt.Sprintf("coord: %q: %s", e.Path, e.Text)
}

// Is reports whether target is e.Code.
func (e *Error) Is(target error) bool { return target == e.Code }

// Unwrap returns e.Err.
func (e *Error) Unwrap() error { return e.Err }

func invalid(format string, args ...any) *Error {
	return &Error{Code: ErrInvalid, Text: fmt.Sprintf(format, args...)}
}

// about returns a copy of e that names the path.
func (e *Error) about(path string) error {
	named := *e
	named.Path = path
	return &named
}

// temporary reports whether the same request may succeed later.
func (e *Error) temporary() bool {
	switch e.Code {
	case ErrUnreachable, ErrUnavailable, ErrTimeout, ErrMaybeApplied,
		"THROTTLED", "EXPIRED", "JEOPARDY", "CANCELLED", "INSTANCE_GONE":
		return true
	}
	return false
}

// errFarewell is what a restarting gateway leaves on an idle connection.
var errFarewell = errors.New("it has closed the connection before the request")

// unsent reports whether the request cannot have reached a gateway.
func (e *Error) unsent() bool {
	var op *net.OpError
	return errors.As(e.Err, &op) && op.Op == "dial" || e.Err == errFarewell
}

// A Reason says why a lock was lost. Later gateways may add reasons.
type Reason string

// The reasons for a loss.
const (
	Revoked       Reason = "revoked"        // somebody took the lock by force
	GatewaySilent Reason = "gateway_silent" // no renewal was answered in time
	CellSilent    Reason = "cell_silent"    // the gateway answers, but does not hear from the cell
	Expired       Reason = "expired"        // no renewal reached the gateway in time
	SessionEnded  Reason = "session_ended"  // the cell has ended the lock's session
	Stopping      Reason = "stopping"       // the gateway is shutting down
	Unknown       Reason = "unknown"        // the gateway was restarted
)

// A LostError reports that work was told to stop, because its lock was about
// to pass on. It matches [ErrLost].
type LostError struct {
	Path   string
	Reason Reason
	Text   string // the reason, for people
	Err    error  // what the work returned, unless that was nil or context.Canceled
}

func (e *LostError) Error() string {
	text := fmt.Sprintf("coord: %q: the lock is lost (%s): %s", e.Path, e.Reason, e.Text)
	if e.Err != nil {
		return fmt.Sprintf("%s; the work returned: %v", text, e.Err)
	}
	return text
}

// Is reports whether target is [ErrLost].
func (e *LostError) Is(target error) bool { return target == ErrLost }

// Unwrap returns e.Err.
func (e *LostError) Unwrap() error { return e.Err }
