package pgwire

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"trivet/internal/testkit/await"
)

const endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n"

// TestActivity checks that users can see, cancel and terminate only their own sessions.
func TestActivity(t *testing.T) {
	f := newFixture(t)
	ctx := context.Background()
	busy := f.open("application_name=reports")
	desk := f.open("")

	bob, err := f.connect("bob", "mail", "")
	if err != nil {
		t.Fatal(err)
	}
	defer bob.Close(ctx)

	pid := busy.PgConn().PID()
	ran := make(chan error, 1)
	run := func() {
		_, err := busy.Exec(ctx, endless)
		ran <- err
	}

	see := func(c *pgx.Conn) (does, query, application string) {
		err := c.QueryRow(ctx, "SELECT state, query, application_name FROM pg_stat_activity WHERE pid = $1", pid).Scan(&does, &query, &application)
		if err != nil && !errors.Is(err, pgx.ErrNoRows) {
			t.Fatal(err)
		}
		return does, query, application
	}

	go run()
	await.Success(t, "the query is shown", func() error {
		does, query, application := see(desk)
		if does != "active" || query != endless || application != "reports" {
			return fmt.Errorf("%q %q %q", does, query, application)
		}
		return nil
	})

	// What monitoring asks, and pgAdmin.
	var since int
	var from string
	err = desk.QueryRow(ctx, `SELECT CASE WHEN now() - a.query_start BETWEEN interval '0 seconds' AND interval '1 hour 30 minutes' THEN round((extract(epoch from now() - query_start) / 3600)::numeric) ELSE -1 END,
		pg_catalog.to_char(backend_start, 'YYYY-MM-DD TZ') || array_to_string(pg_catalog.pg_blocking_pids(pid), ', ') FROM pg_catalog.pg_stat_activity a WHERE state = 'active' AND pid <> pg_backend_pid()`).Scan(&since, &from)
	if want := time.Now().UTC().Format("2006-01-02 UTC"); err != nil || since != 0 || from != want {
		t.Errorf("%d %s, not %s: %v", since, from, want, err)
	}
	if does, _, _ := see(bob); does != "" {
		t.Errorf("bob sees a session of ann's: %s, want none", does)
	}

	for _, function := range []string{"pg_cancel_backend", "pg_terminate_backend"} {
		if _, err := bob.Exec(ctx, "SELECT "+function+"($1)", pid); state(err) != "42501" {
			t.Errorf("bob calls %s: %v, want 42501", function, err)
		}
	}

	var done bool
	if err := desk.QueryRow(ctx, "SELECT pg_cancel_backend($1)", pid).Scan(&done); err != nil || !done {
		t.Errorf("cancel: %v %v, want true", done, err)
	}
	if err := <-ran; state(err) != "57014" {
		t.Errorf("a statement that was cancelled: %v", err)
	}
	if _, err := busy.Exec(ctx, "SELECT 1"); err != nil {
		t.Errorf("the session after that: %v", err)
	}

	if does, query, _ := see(desk); does != "idle" || query != "SELECT 1" {
		t.Errorf("%s %s, want idle after SELECT 1", does, query)
	}

	go run()
	if err := desk.QueryRow(ctx, "SELECT pg_terminate_backend($1)", pid).Scan(&done); err != nil || !done {
		t.Errorf("terminate: %v %v, want true", done, err)
	}

	<-ran
	if _, err := busy.Exec(ctx, "SELECT 1"); err == nil {
		t.Error("the session is still there")
	}
	if err := desk.QueryRow(ctx, "SELECT pg_cancel_backend(123456)").Scan(&done); err != nil || done {
		t.Errorf("a session that there is not: %v %v", done, err)
	}
}
