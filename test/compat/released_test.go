package compat

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// release is a released commit. Its directory has a state that it stored, and transcripts of its
// answers; testdata/released/README.md describes them.
type release struct {
	commit string
	// stored is when the state was stored. Its nodes run by that clock, so that nothing expires.
	stored time.Time
	// port is the first of the three ports on which the stored cluster's nodes listen. The state
	// expects a web server, the server of a shared domain and a smarthost on the next three.
	// freeport.Addr avoids those from 21870 to 21999.
	port int
	// backups is where the stored state has its nodes put their scheduled backups.
	backups string
	// origin names the marker of that directory, if the transcripts expect its disk to be mounted.
	origin string
	// contents are the transcripts of what its state holds beside mail and databases.
	contents []string
	// flags are for every node that opens the state.
	flags []string
	// listeners are those that the first release did not have.
	listeners string
	// cold says that the state has a node with a storage tier and a continuous backup.
	cold bool
	// sealed says that it has an encrypted node, its signed backup, and a trial restore of that.
	sealed bool
	// founded says that `trivet start` founded its cluster, whose second node is the preferred leader.
	founded bool
	// moved says that it has a copy of a node that nobody has activated.
	moved bool
	// routed says that it shares a domain with another server, and logs in to a smarthost with OAuth.
	routed bool
	// root is a folder that one of its sites serves, if any.
	root string
}

// releases are in the order of their age, the oldest first.
var releases = []release{
	{commit: "8e84b96", stored: time.Date(2026, 12, 23, 6, 34, 8, 0, time.UTC), port: 21871,
		backups: "/tmp/trivet-made-up-backup"},
	{commit: "42b56b6", stored: time.Unix(1798285165, 0), port: 21881,
		backups: "/tmp/trivet-made-up-backup-42b56b6", origin: "6324b4505b80d0fa",
		contents: []string{"calendars.txt", "sites.txt"},
		flags:    []string{"--scrub-hours", "off"}},
	{commit: "eb366cf", stored: time.Unix(1798398741, 0), port: 21891,
		backups: "/tmp/trivet-made-up-backup-eb366cf", origin: "51a5bb6a589194c1",
		contents: []string{"calendars.txt", "sites.txt", "protocols.txt"},
		flags:    []string{"--scrub-hours", "off"}, listeners: "pop3 sieve", cold: true},
	{commit: "0c07adc", stored: time.Unix(1798559263, 0), port: 21901,
		backups: "/tmp/trivet-made-up-backup-0c07adc", contents: []string{"calendars.txt", "sites.txt", "protocols.txt"},
		flags: []string{"--scrub-hours", "off"}, listeners: "pop3 sieve", cold: true, sealed: true},
	{commit: "6ed2887", stored: time.Unix(1798814061, 0), port: 21911,
		backups: "/tmp/trivet-made-up-backup-6ed2887", contents: []string{"calendars.txt", "sites.txt", "protocols.txt"},
		flags: []string{"--scrub-hours", "off"}, listeners: "pop3 sieve",
		cold: true, founded: true, moved: true, routed: true},
	{commit: "935f644", stored: time.Unix(1798944261, 0), port: 21921,
		backups: "/tmp/trivet-made-up-backup-935f644", contents: []string{"calendars.txt", "sites.txt", "protocols.txt"},
		flags: []string{"--scrub-hours", "off"}, listeners: "pop3 sieve",
		cold: true, founded: true, moved: true, routed: true},
	{commit: "d10c326", stored: time.Unix(1799093354, 0), port: 21931,
		backups: "/tmp/trivet-made-up-backup-d10c326", contents: []string{"calendars.txt", "sites.txt", "protocols.txt"},
		flags: []string{"--scrub-hours", "off"}, listeners: "pop3 sieve",
		cold: true, founded: true, moved: true, routed: true},
	{commit: "6eea31f", stored: time.Unix(1799514103, 0), port: 21951,
		backups: "/tmp/trivet-made-up-backup-6eea31f", contents: []string{"calendars.txt", "sites.txt", "protocols.txt"},
		flags: []string{"--scrub-hours", "off"}, listeners: "pop3 sieve",
		cold: true, founded: true, moved: true, routed: true, root: "/tmp/trivet-made-up-backup-6eea31f-root"},
}

// lastRelease is the one whose interface is promised, and from which a cluster upgrades node by node.
var lastRelease = releases[len(releases)-1]

// firstInChangelog is the oldest release that the changelog describes.
const firstInChangelog = "6eea31f"

// file returns the path of a file in the release's directory.
func (r release) file(name string) string {
	return filepath.Join("testdata", "released", r.commit, name)
}

// address returns the loopback address with the release's port of that index.
func (r release) address(index int) string { return fmt.Sprintf("127.0.0.1:%d", r.port+index) }

// forEachRelease runs test as a parallel subtest for each release.
func forEachRelease(t *testing.T, test func(*testing.T, release)) {
	forReleasesThat(t, func(release) bool { return true }, test)
}

// forReleasesThat is like forEachRelease for those that match.
func forReleasesThat(t *testing.T, match func(release) bool, test func(*testing.T, release)) {
	t.Parallel()
	for _, r := range releases {
		if !match(r) {
			continue
		}

		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			r.mountBackups(t)
			r.mountRoot(t)
			test(t, r)
		})
	}
}

// TestReleasesAreListed compares the commits in releases with those that other files name.
func TestReleasesAreListed(t *testing.T) {
	t.Parallel()
	var commits []string
	for _, r := range releases {
		commits = append(commits, r.commit)
	}

	for _, list := range []struct {
		file, pattern string
		want          []string
	}{
		{"CHANGELOG.md", `\n## \S+ \(commit (\w+)`, commits[slices.Index(commits, firstInChangelog):]},
		{"docs/howto/older-releases.md", `\.\d+ \(([0-9a-f]{7})\)`, commits},
		{"packaging/upgrade_test.go", `oldRelease = "(\w+)"`, []string{lastRelease.commit}},
		{"test/bench/bench.mk", `RELEASE \?= (\w+)`, []string{lastRelease.commit}},
	} {
		text, err := os.ReadFile("../../" + list.file)
		if err != nil {
			t.Fatal(err)
		}

		var got []string
		for _, match := range regexp.MustCompile(list.pattern).FindAllStringSubmatch(string(text), -1) {
			got = append(got, match[1])
		}
		if lacking(got, list.want) != "" || len(got) != len(list.want) {
			t.Errorf("%s names the releases %v, want %v", list.file, got, list.want)
		}
	}
}

// TestReleasedStateOpens starts on the data directory as a killed process left it.
func TestReleasedStateOpens(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r release) {
		p := r.newProbe(t, r.unpack(t, "data", "backup"), "data")
		p.node.Start()
		p.play("directory.txt", "mail.txt", "counters.txt", "databases.txt")
		p.play(r.contents...)
		p.play("logins.txt", "use.txt")
		p.node.Verify()
	})
}

// TestReleasedLogReplays starts as after a power cut that left only the log: all of the release's
// commands are applied again.
func TestReleasedLogReplays(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r release) {
		dir := r.unpack(t, "data/node.toml", "data/raft", "early")
		p := r.newProbe(t, dir, "data")
		err := os.Rename(filepath.Join(dir, "early"), filepath.Join(p.node.Data, "state"))
		if err != nil {
			t.Fatal(err)
		}
		p.node.Start()
		p.check("directory.txt", "mail.txt", "counters.txt", "databases.txt")
		p.check(r.contents...)
		p.node.Verify()
	})
}

// TestReleasedBackupRestores makes a node of the release's backup.
func TestReleasedBackupRestores(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r release) {
		p := r.newProbe(t, r.unpack(t, "backup"), "restored")
		p.play("restore.txt")
		p.node.Start()
		p.check("mail.txt", "databases.txt")
		p.check(r.contents...)
		p.node.Verify()
	})
}

// TestReleasedTierAndContinuousBackup starts a node whose old mail and backup are in another directory.
func TestReleasedTierAndContinuousBackup(t *testing.T) {
	hasCold := func(r release) bool { return r.cold }
	forReleasesThat(t, hasCold, func(t *testing.T, r release) {
		dir := r.unpack(t, "cold")
		away := r.backups + "-cold" // the state has this path
		t.Cleanup(func() { os.RemoveAll(away) })
		p := r.newProbe(t, dir, "cold/data")
		p.must(os.RemoveAll(away))
		p.must(os.CopyFS(away, os.DirFS(filepath.Join(dir, "cold", "away"))))
		p.node.Start()
		p.play("cold.txt")
		p.node.Verify()
	})
}

// unpack unpacks some parts of the stored state into a new directory.
func (r release) unpack(t *testing.T, parts ...string) string {
	t.Helper()
	dir := t.TempDir()
	unpack(t, r.file("state.tar.zst"), dir, parts...)
	return dir
}

// backupsInUse has a *sync.Mutex for each release's directory of backups.
var backupsInUse sync.Map

// mountBackups stands in for the scheduled directory, which the stored state does not include. One test
// has it at a time: a node that finds another test's newer backup takes itself for rolled back.
func (r release) mountBackups(t *testing.T) {
	t.Helper()
	stored, _ := backupsInUse.LoadOrStore(r.backups, new(sync.Mutex))
	inUse := stored.(*sync.Mutex)
	inUse.Lock()
	t.Cleanup(func() {
		os.RemoveAll(r.backups)
		inUse.Unlock()
	})

	if err := os.RemoveAll(r.backups); err != nil { // what a killed run has left
		t.Fatal(err)
	}
	if r.origin == "" {
		return
	}

	markers := filepath.Join(r.backups, "destination")
	if err := os.MkdirAll(markers, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(markers, r.origin), nil, 0o600); err != nil {
		t.Fatal(err)
	}
}

// mountRoot fills the folder that a site of the stored state serves. The caller has called mountBackups,
// so no other test has the folder.
func (r release) mountRoot(t *testing.T) {
	t.Helper()
	if r.root == "" {
		return
	}

	files := harness.SiteFiles{"price.txt": "From the disk", ".secret": "Never served"}.Folder(t)
	t.Cleanup(func() { os.RemoveAll(r.root) })
	if err := errors.Join(os.RemoveAll(r.root), os.CopyFS(r.root, os.DirFS(files))); err != nil {
		t.Fatal(err)
	}
}

// newProbe prepares a node on a data directory below dir. It sends no mail out.
func (r release) newProbe(t *testing.T, dir, data string, listen ...string) *probe {
	t.Helper()
	offset, clock := time.Until(r.stored), filepath.Join(t.TempDir(), "clock")
	if err := os.WriteFile(clock, []byte(offset.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	n := &harness.Node{T: t, Data: filepath.Join(dir, data), Listen: map[string]string{},
		Env: []string{"TRIVET_CLOCK_FILE=" + clock}}
	for name := range strings.FieldsSeq("smtp submission submissions imap imaps http https sql " + r.listeners) {
		n.Listen[name] = freeport.Addr(t)
	}
	n.Flags = append([]string{"--queue-connections", "0",
		"--listen", strings.Join(append(listen, n.ListenFlag()), ",")}, r.flags...)
	t.Cleanup(n.Stop)
	return &probe{t: t, release: r, node: n, offset: offset,
		vars: map[string]string{"work": dir, "release": r.file(""), "inputs": r.file("../inputs")}}
}
