package job

import (
	"context"
	"errors"
	"time"

	"coord.example/coord"
)

// OncePerHour calls work unless a replica has finished it for the hour of now.
func OncePerHour(ctx context.Context, cell *coord.Cell, now time.Time, work func(context.Context) error) error {
	hour := now.UTC().Format("2006-01-02T15")
	return cell.WithLock(ctx, "/jobs/report", func(ctx context.Context, g coord.Grant) error {
		done, err := cell.Get(ctx, "/jobs/report/done")
		if err != nil && !errors.Is(err, coord.ErrNoNode) || string(done.Content) >= hour {
			return err
		}
		if err := work(ctx); err != nil {
			return err
		}
		_, err = cell.Put(ctx, "/jobs/report/done", []byte(hour), coord.IfHeld(g))
		return err
	})
}
