// Package coord takes locks, leads elections, and reads, writes and watches
// nodes in a Coord cell. It talks to "coordctl gateway", which runs beside the
// application.
//
//	cell := coord.New("")
//	err := cell.WithLock(ctx, "/orders/4711", func(ctx context.Context, g coord.Grant) error {
//		return ship(ctx, g.Token)
//	})
//
// # Losing a lock
//
// A lock is a lease, which the package renews in the background. If that
// fails, or if somebody takes the lock by force, the context of the work ends
// before the lock can pass on. The work must then stop within [Grant.SafeFor].
// A process can pause at any point, so the resource that the lock protects
// should also refuse a [Grant.Token] below the highest that it has seen.
//
// # Retries
//
// A call fails at once if the client has never reached its gateway. After that,
// a call with a deadline or [MaxWait] waits through a restart of the gateway.
// If the gateway runs with --state-dir, holders keep their locks, and other
// calls wait up to 10 s. A wait for a lock or a watch that has been answered
// once outlasts every outage, until its context ends. A write that may have
// reached the gateway is not repeated.
package coord
