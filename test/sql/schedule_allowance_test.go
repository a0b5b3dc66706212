package sql

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// This file names the differences from PostgreSQL that a schedule may show. Where one allows other rows,
// [comparison.isRight] checks them.

func (c *comparison) timesSent(part string) (count int) {
	for _, s := range slices.Concat(c.sent[:]...) {
		count += strings.Count(s.sql, part)
	}
	return count
}

func (c *comparison) hasLocked(session int) bool {
	return slices.ContainsFunc(c.sent[session], func(s sentStatement) bool {
		return strings.Contains(s.sql, " FOR ") || strings.Contains(s.sql, "LOCK ")
	})
}

// allowance returns why a session's result may differ from PostgreSQL's, or "".
// waiters are the sessions that waited before the step.
func (c *comparison) allowance(session int, waiters []int) string {
	got, want := c.ours.results[session], c.theirs.results[session]
	sql := c.last(session).sql
	resumed := slices.Contains(waiters, session)
	lostItsRow := strings.HasSuffix(want, " 0") && !strings.Contains(sql, "INSERT") || want == "error 23503"

	switch {
	case want == "error 40P01":
		return "a deadlock has another victim, or none"
	case resumed && len(waiters) > 1 && !isRefusal(got) && (want != "error 40001" || got == stillWaits),
		resumed && len(waiters) > 1 && isViolation(got) && want == stillWaits:
		return "several waiters resume in another order"
	case resumed && !isRefusal(got) && (lostItsRow || strings.Contains(sql, "(SELECT")),
		resumed && want == "DELETE 0" && got == "error 23503" && c.deletesCartInUse(session):
		return "a statement starts again after a wait"
	case (want == stillWaits || got == stillWaits && !strings.Contains(sql, plainRead)) && c.timesSent(plainRead) > 0 && c.timesSent("ALTER") > 0:
		return "plain readers take no lock"
	case got == stillWaits && strings.Contains(sql, "CREATE INDEX") && c.timesSent("CREATE INDEX") > 1,
		got == "error 40P01" && strings.Contains(sql, "CREATE INDEX") && c.hasLocked(session) &&
			slices.ContainsFunc(waiters, c.hasBuiltIndex):
		return "the indexes of a table are built in turn"
	case isViolation(want) && (got == stillWaits || got == "error 40P01"),
		want == stillWaits && isViolation(got) && c.timesSent("DELETE FROM cart") > 0,
		want == stillWaits && got == "error 23505" && !c.hasBegun(session) && c.wantsSettledPlace(session):
		return "of a lock and a violation, the other is noticed first"
	case !isRefusal(got) && got != stillWaits && slices.ContainsFunc(waiters, c.waitsWithRows):
		return "a waiter's rows give way to those that it waits for"
	case !isRefusal(got) && got != stillWaits && c.peerLocksMore(sql, got, want):
		return "PostgreSQL locks more than it documents"
	case want == stillWaits && (got == "COMMIT" || resumed && !isRefusal(got)) && strings.Contains(c.rows, "seat"),
		want == stillWaits && got == "error 23505" && sql == "COMMIT" && c.hasDuplicateAnyway(session):
		return "the writer of a deferred key does not wait for a later one"
	case want == stillWaits && got == "error 40P01" && sql == "COMMIT" && c.closesCycleOfPlaces(session, waiters):
		return "a COMMIT waits for the writers of a deferred key in another order"
	case slices.ContainsFunc(waiters, func(other int) bool { return c.meetsEarlyLock(session, other) }):
		return "a COMMIT locks the parents of deferred keys in another order"
	case c.levels[session] == readCommitted:
		return ""
	}
	return c.snapshotAllowance(session, got, want)
}

func (c *comparison) hasBuiltIndex(session int) bool {
	return slices.ContainsFunc(c.inEffect(session), func(s sentStatement) bool { return s.result == "CREATE INDEX" })
}

func (c *comparison) waitsWithRows(session int) bool {
	sql := c.last(session).sql
	return strings.Contains(sql, "id >=") || strings.Contains(sql, "DELETE FROM cart")
}

// closesCycleOfPlaces reports whether a session and a waiting COMMIT have each taken a place before the other.
// PostgreSQL may not notice, because they first wait for a third writer.
func (c *comparison) closesCycleOfPlaces(session int, waiters []int) bool {
	return slices.ContainsFunc(waiters, func(other int) bool {
		return c.last(other).sql == "COMMIT" && c.tookPlaceBefore(session, other) && c.tookPlaceBefore(other, session)
	})
}

var places = []int{1, 2, 3, 4}

func (c *comparison) tookPlaceBefore(first, second int) bool {
	return slices.ContainsFunc(places, func(place int) bool {
		takers := c.takersOf(place)
		at := slices.Index(takers, first)
		return at >= 0 && at < slices.Index(takers, second)
	})
}

// hasDuplicateAnyway reports whether a session has a place that another has written later, and that is a duplicate
// whatever that one does: two of its own rows have it, or a committed row that nobody is changing.
func (c *comparison) hasDuplicateAnyway(session int) bool {
	return slices.ContainsFunc(places, func(place int) bool {
		takers := c.takersOf(place)
		later := takers[slices.Index(takers, session)+1:]
		own := c.seatsAt(session, place)
		if own == 0 || !slices.ContainsFunc(later, func(other int) bool { return other != session }) {
			return false
		}

		return own > 1 || c.isSettled(place)
	})
}

// wantsSettledPlace reports whether a session's last statement writes a place that both a committed row and an
// open transaction have.
func (c *comparison) wantsSettledPlace(session int) bool {
	return slices.ContainsFunc(places, func(place int) bool {
		wants := regexp.MustCompile(statementForPlace(place)).MatchString(c.last(session).sql)
		return wants && c.isBeingTaken(place) && c.isSettled(place)
	})
}

// isBeingTaken reports whether an open transaction has written a place.
func (c *comparison) isBeingTaken(place int) bool {
	takes := func(s sentStatement) bool { return writeOfPlace(place).MatchString(s.sql + " -> " + s.result) }
	for session := range c.levels {
		if slices.ContainsFunc(c.inEffect(session), takes) {
			return true
		}
	}
	return false
}

// isSettled reports whether PostgreSQL has a committed row at a place, and nobody is changing that row.
func (c *comparison) isSettled(place int) bool {
	return c.theirs.must(fmt.Sprintf("SELECT id FROM seat WHERE place = %d FOR SHARE SKIP LOCKED", place)) != "SELECT 0"
}

// seatsAt counts the rows that a session has written and left at a place.
func (c *comparison) seatsAt(session, place int) (count int) {
	seen := map[string]bool{} // by id; inserted rows are never changed
	for _, s := range slices.Backward(c.sent[session]) {
		_, id, changes := strings.Cut(s.sql, "WHERE id = ")
		if strings.Contains(s.sql, "SAVEPOINT s;") || seen[id] {
			continue
		}

		seen[id] = changes
		if writeOfPlace(place).MatchString(s.sql + " -> " + s.result) {
			count++
		}
	}
	return count
}

// statementForPlace returns the pattern of the statements that try to give a seat a place.
func statementForPlace(place int) string {
	return fmt.Sprintf(`(INTO seat .*, %d \+ 1\)|seat SET place = %d .*)`, place-1, place)
}

// writeOfPlace matches the lines of the history in which such a statement succeeds.
func writeOfPlace(place int) *regexp.Regexp {
	return regexp.MustCompile(statementForPlace(place) + " -> (INSERT|UPDATE 1)")
}

// takersOf returns the session of each write of a seat's place, in their order.
func (c *comparison) takersOf(place int) (sessions []int) {
	pattern := writeOfPlace(place)
	for _, line := range c.history {
		undone := strings.Contains(line, "SAVEPOINT s;")
		if !undone && pattern.MatchString(line) {
			sessions = append(sessions, int(line[0]-'A'))
		}
	}
	return sessions
}

var (
	lockOfCart      = regexp.MustCompile(`FROM cart WHERE id = (\d)`)
	referenceToCart = regexp.MustCompile(`INTO late VALUES \((\d)`)
)

// deletesCartInUse reports whether the cart of a DELETE exists in PostgreSQL and is referred to. PostgreSQL overlooks
// one that was deleted and inserted again during the wait.
func (c *comparison) deletesCartInUse(session int) bool {
	users := "SELECT cart FROM line WHERE cart = #"
	if !c.hasBegun(session) { // deferred keys are checked at once
		users += " UNION SELECT cart FROM late WHERE cart = #"
	}

	cart := lockOfCart.FindStringSubmatch(c.last(session).sql)
	return cart != nil && c.theirs.must(strings.ReplaceAll(users, "#", cart[1])) != "SELECT 0"
}

func (c *comparison) hasBegun(session int) bool {
	return len(c.sent[session]) > 0 && strings.HasPrefix(c.sent[session][0].sql, "BEGIN")
}

// meetsEarlyLock reports whether a session has met the lock of a COMMIT that waits for a higher cart, to which it
// referred earlier. PostgreSQL has not taken that lock yet. A deadlock is allowed only for the holder of the
// higher cart; rarer forms of this difference still fail the test.
func (c *comparison) meetsEarlyLock(session, committer int) bool {
	needed := lockOfCart.FindStringSubmatch(c.last(session).sql)
	if needed == nil || c.last(committer).sql != "COMMIT" || c.holdsCart(session, needed[1]) {
		return false
	}

	carts := c.cartsReferredTo(committer)
	earlier := carts[:max(0, slices.Index(carts, needed[1]))]
	for holder := range c.levels {
		holdsHigher := func(cart string) bool { return cart > needed[1] && c.holdsCart(holder, cart) }
		want := stillWaits
		if holder == session {
			want = "error 40P01"
		}

		if holder != committer && slices.ContainsFunc(earlier, holdsHigher) && c.last(session).result == want {
			return true
		}
	}
	return false
}

func (c *comparison) holdsCart(session int, cart string) bool {
	return slices.ContainsFunc(c.inEffect(session), func(s sentStatement) bool {
		return strings.Contains(s.sql, "FROM cart WHERE id = "+cart) && (s.result == "DELETE 1" || s.result == "[0]")
	})
}

// inEffect returns the statements of a session's open transaction that it has not rolled back. It disregards a
// deadlock, because that is what the caller judges.
func (c *comparison) inEffect(session int) (kept []sentStatement) {
	if !c.hasBegun(session) {
		return nil
	}

	for _, s := range c.sent[session] {
		aborts := isError(s.result) && s.result != "error 40P01" && !strings.Contains(s.sql, "SAVEPOINT s;")
		switch {
		case s.sql == "ROLLBACK TO s": // a savepoint covers one statement
			kept = kept[:len(kept)-1]
		case aborts, s.sql == "ROLLBACK", s.sql == "COMMIT" && s.result != stillWaits:
			return nil
		default:
			kept = append(kept, s)
		}
	}
	return kept
}

// cartsReferredTo returns the carts of the deferred references that a session has inserted and kept, in their order.
func (c *comparison) cartsReferredTo(session int) (carts []string) {
	for _, s := range c.sent[session] {
		found := referenceToCart.FindStringSubmatch(s.sql)
		switch {
		case strings.Contains(s.sql, "SAVEPOINT s;"): // it is undone
		case strings.Contains(s.sql, "DELETE FROM late WHERE who = '"+sessionName(session)):
			carts = nil
		case found != nil:
			carts = append(carts, found[1])
		}
	}
	return carts
}

// peerLocksMore reports whether a result of PostgreSQL may come from a needless lock. It locks the parent of a row
// that is updated twice, keeps waiters of a function's block after ROLLBACK TO, and takes an update of a row that
// was locked FOR UPDATE for a change of its key.
func (c *comparison) peerLocksMore(sql, got, want string) bool {
	updatesTwice := func(sent []sentStatement) bool {
		return strings.Count(fmt.Sprint(sent), "UPDATE line")+strings.Count(fmt.Sprint(sent), "UPDATE late") > 1
	}

	isMissing := func(row string) bool { return strings.HasPrefix(row, "[") && !strings.Contains(got, row) }
	skipsMore := strings.Contains(sql, "SKIP LOCKED") && !slices.ContainsFunc(strings.SplitAfter(want, "]"), isMissing)

	return slices.ContainsFunc(c.sent[:], updatesTwice) && (want == stillWaits || want == "error 40001" || skipsMore) ||
		want == stillWaits && c.timesSent("try_lock") > 0 && c.timesSent("ROLLBACK TO") > 0 ||
		want == "error 40001" && c.timesSent("UPDATE cart") > 0 && c.timesSent("FOR UPDATE") > 0
}

// snapshotAllowance is like allowance for a transaction with a snapshot.
func (c *comparison) snapshotAllowance(session int, got, want string) string {
	const conflict = "error 40001"
	validates := c.levels[session] == serializable
	redefines := c.timesSent("ALTER")+c.timesSent("CREATE") > 0

	switch {
	case validates && (got == conflict || want == conflict):
		return "serializable transactions fail at other points"
	case validates && (c.hasLocked(session) || c.changesKeys || redefines):
		return "a serializable snapshot advances"
	case c.changesKeys && (got == conflict || isViolation(got) || got == "COMMIT" && isError(want)):
		return "keys are checked against the snapshot, and deferred ones against the present rows"
	case want == conflict && !isRefusal(got) && strings.Contains(c.last(session).sql, "SKIP LOCKED"):
		return "a locked row is skipped although it has changed"
	case got == conflict && redefines:
		return "the schema is that of the snapshot"
	}
	return ""
}

// isRefusal reports whether a result is an error of the server. A function's RAISE is its answer to the rows that it
// has read, and differs whenever its return value would.
func isRefusal(result string) bool { return isError(result) && result != "error P0001" }

func isViolation(result string) bool { return strings.HasPrefix(result, "error 23") }
