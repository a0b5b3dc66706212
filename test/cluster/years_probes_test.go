package cluster

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"time"

	"trivet/backup"
	"trivet/node/control"
	"trivet/storage"
	"trivet/test/internal/harness"
)

// probeSet holds the probes that have yet to pass, by name. None of them waits.
type probeSet map[string]func() bool

// run returns the names of the probes that still fail.
func (p probeSet) run() []string {
	maps.DeleteFunc(p, func(_ string, passes func() bool) bool { return passes() })
	return slices.Sorted(maps.Keys(p))
}

// inSteps returns a probe that repeats begin until that succeeds, and then asks done.
func inSteps(begin func() error, done func() bool) func() bool {
	begun := false
	return func() bool {
		begun = begun || begin() == nil
		return begun && done()
	}
}

// newProbes returns the probes of one event, whose messages have token in their subjects.
func (s *deployment) newProbes(token string) probeSet {
	forward := func() error { return s.deliver("away", "out-"+token) }
	insert := func() error {
		_, err := s.first().Try("", "sql", "-d", "shop", "-c",
			"INSERT INTO mail_outbox (recipient, subject, text) VALUES ('x@far.example', 'row-"+token+"', 'Pay.')")
		return err
	}

	return probeSet{
		"mail in":  func() bool { return s.deliver("ann", "in-"+token) == nil },
		"hook":     func() bool { return s.posts.has("in-" + token) },
		"mail out": inSteps(forward, func() bool { return s.relayed.has("out-" + token) }),
		"outbox":   inSteps(insert, func() bool { return s.relayed.has("row-" + token) }),
		"renewal":  inSteps(s.dropCertificate, s.hasCertificates),
		"restore":  inSteps(s.makeChange, s.isShipped),
		"restart":  s.canRestart,
	}
}

func (s *deployment) deliver(user, subject string) error {
	c, err := harness.DialSMTP(s.first().At("smtp"))
	if err != nil {
		return err
	}
	defer c.Close()

	to := user + "@" + domain
	_, err = c.Post(harness.Stranger, harness.PlainMessage(harness.Stranger, to, subject), [2]string{}, to)
	return err
}

// dropCertificate gives the job that renews certificates one to order. The authority's clock cannot be
// set, so none of its certificates ever gets old.
func (s *deployment) dropCertificate() error {
	err := s.first().ask("certificate.remove", control.Named{Name: renewedName}, &control.Removed{})
	if storage.KindOf(err) == storage.KindNotFound {
		return nil
	}
	return err
}

// hasCertificates reports whether that one is back, and all last another day.
func (s *deployment) hasCertificates() (renewed bool) {
	var list []struct {
		Names    []string
		Replaced bool
		NotAfter time.Time `json:"not_after"`
	}
	_ = s.first().ask("certificate.list", map[string]bool{"issued": true}, &list) // an error leaves it empty

	for _, c := range list {
		if !c.Replaced && time.Until(c.NotAfter) < 24*time.Hour {
			return false
		}
		renewed = renewed || slices.Equal(c.Names, []string{renewedName})
	}
	return renewed
}

// makeChange stores a message, and notes the index that a restore must then reach.
func (s *deployment) makeChange() error {
	if err := s.deliver("ann", s.newToken()); err != nil {
		return err
	}

	var status harness.ClusterStatus
	err := s.first().ask("status", control.Nothing{}, &status)
	s.applied = status.AppliedIndex
	return err
}

// isShipped reports whether the real backup disk has the changes up to the start of the probe.
func (s *deployment) isShipped() bool {
	store, err := backup.Open(s.disk, nil)
	s.first().Must(err)
	r, err := backup.NewRepository(store, backup.Keys{}, time.Now)
	s.first().Must(err)

	newest, err := r.Locate(s.t.Context(), "")
	return err == nil && newest.Index >= s.applied
}

// tryRestore completes the probe "restore".
func (s *deployment) tryRestore() {
	spare := harness.Office{Node: &harness.Node{T: s.t, Data: s.t.TempDir()}}
	var restored backup.Point
	spare.Must(json.Unmarshal([]byte(spare.Run("restore "+s.disk+" --test --plain --identity "+s.identity)), &restored))
	spare.Must(os.RemoveAll(spare.Data))

	if restored.Index < s.applied {
		s.t.Fatalf("a restore reaches change %d, want at least %d", restored.Index, s.applied)
	}
}

// canRestart reports whether each node still has its key. The victim is really restarted only after the
// repair, because a node without its key would never return.
func (s *deployment) canRestart() bool {
	return !slices.ContainsFunc(s.machines, func(m *machine) bool { return m.Gone() || m.keyFile() == m.lostKey })
}
