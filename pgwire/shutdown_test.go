package pgwire

import (
	"context"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
)

func TestShutdownLetsTransactionsFinish(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ctx := t.Context()
	idle := f.open("")
	busy := f.open("")
	abandoned := f.open("")
	f.must(idle.Exec(ctx, "CREATE TABLE late (n INTEGER)"))
	f.must(busy.Exec(ctx, "BEGIN"))
	f.must(abandoned.Exec(ctx, "BEGIN"))

	isTold := func(conn *pgx.Conn) {
		t.Helper()
		if _, err := conn.WaitForNotification(ctx); state(err) != "57P01" {
			t.Errorf("the session ends with %v", err)
		}
	}

	patience, giveUp := context.WithCancel(ctx)
	defer giveUp()

	stopped := make(chan error, 1)
	go func() { stopped <- f.server.Shutdown(patience) }()
	isTold(idle)
	f.must(busy.Exec(ctx, "INSERT INTO late VALUES ($1)", 1))
	f.must(busy.Exec(ctx, "COMMIT"))
	isTold(busy)
	giveUp()
	isTold(abandoned)

	if err := <-stopped; !errors.Is(err, context.Canceled) {
		t.Errorf("Shutdown returns %v, want %v", err, context.Canceled)
	}
}
