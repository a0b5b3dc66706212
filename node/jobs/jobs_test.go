package jobs

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"trivet/internal/testkit/await"
	"trivet/storage"
)

// TestJobs: one goes on at a time, tells how far it is, and can be stopped by somebody or with the
// node.
func TestJobs(t *testing.T) {
	e := NewRunner()
	ctx, cancel := context.WithCancel(t.Context())
	var wait sync.WaitGroup
	wait.Go(func() { e.Run(ctx) })
	show := func(kind string) Job {
		t.Helper()
		out, err := e.Operations()["errand.show"](ctx, []byte(`{"name":"`+kind+`"}`))
		if err != nil {
			t.Fatal(err)
		}
		return out.(Job)
	}
	ended := func(kind string) Job {
		t.Helper()
		await.True(t, "the job ends", func() bool { return !show(kind).Ended.IsZero() })
		return show(kind)
	}
	reached := make(chan bool)
	long := func(ctx context.Context, reach func(done, of int64)) (any, error) {
		reach(3, 7)
		reached <- true
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if got := show("verify"); !got.Began.IsZero() {
		t.Errorf("none was begun: %+v", got)
	}
	if err := e.Begin("verify", "", time.Now, long); err != nil {
		t.Fatal(err)
	}
	<-reached
	if got := show("verify"); got.Done != 3 || got.Of != 7 || !got.Ended.IsZero() {
		t.Errorf("%+v goes on", got)
	}
	if err := e.Begin("restore", "", time.Now, long); storage.KindOf(err) != storage.KindLimited {
		t.Errorf("two at a time: %v", err)
	}
	if _, err := e.stopJob(ctx, Job{Began: time.Unix(1, 0)}); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("stopping an earlier job: %v, want that it has ended", err)
	}
	if _, err := e.Operations()["errand.stop"](ctx, []byte("{}")); err != nil {
		t.Fatal(err)
	}
	if got := ended("verify"); got.Error != errStopped.Error() {
		t.Errorf("it was stopped: %+v", got)
	}
	refuse := func(context.Context, func(done, of int64)) (any, error) {
		return nil, fmt.Errorf("in the backup: %w", &storage.Error{
			Op:   "find account",
			Kind: storage.KindNotFound,
			Hint: "see 'trivet account list'",
		})
	}
	if err := e.Begin("restore", "", time.Now, refuse); err != nil {
		t.Fatal(err)
	}
	if got := ended("restore"); got.Error != "in the backup: There is no such account." {
		t.Errorf("the page says %q", got.Error)
	}
	if err := e.Begin("restore", "ann@example.org", time.Now, long); err != nil {
		t.Fatal(err)
	}
	<-reached
	cancel()
	wait.Wait()
	if got := ended("restore"); got.Error == "" || got.Subject != "ann@example.org" {
		t.Errorf("the node ended: %+v", got)
	}
}
