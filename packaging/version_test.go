package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// history makes a repository with only the files that decide the version, and prints the version and
// the commit of each build.
const history = `
	mkdir $WORK/full; cp --parents .gitattributes packaging/stamp cmd/trivet/commit.go $WORK/full
	grep -E '^(module|go) ' go.mod >$WORK/full/go.mod
	cd $WORK/full; git init -q -b main
	echo 'package main; import "fmt"; func main() { fmt.Print(builtFrom().version()) }' >cmd/trivet/main.go
	git add .

	commit() {
		GIT_COMMITTER_DATE=$1 git -c user.name=Ann -c user.email=ann@example.org commit -q --allow-empty -m change
	}
	build() { go build -o $WORK/trivet "$@" ./cmd/trivet; echo $($WORK/trivet) $(git -C $WORK/full rev-parse HEAD); }
	stamped() { build -buildvcs=false -ldflags "-X main.stamp=$(packaging/stamp)"; }
	plain() { build -buildvcs=auto; }
	archive() { mkdir ../$1; git archive HEAD | tar -x -C ../$1; cd ../$1; }

	for same_second in 1 2 3 4; do commit 2027-01-01T10:00:00Z; stamped; done
	commit 2020-01-01T00:00:00Z; stamped # a slow clock
	commit 2027-01-01T02:00:01-08:00; (git clone -q --depth 1 file://$PWD ../shallow; cd ../shallow; stamped)
	commit 2027-01-01T10:00:02Z; (archive one; test -n "$(packaging/stamp)"; stamped)
	commit 2027-01-01T10:00:03Z; (archive two; plain)
	commit 2027-01-01T10:00:04Z; plain
	commit 2027-01-01T10:00:05Z; stamped
	echo >>go.mod; stamped`

// ascending fails unless the packages in $OLD have lower versions than those in $NEW.
const ascending = `
	for name in trivet trivet-sendmail; do
		dpkg --compare-versions $(dpkg-deb -f $OLD/${name}_*.deb Version) lt $(dpkg-deb -f $NEW/${name}_*.deb Version)
	done

	of() { rpm -qp --qf '%{EVR}' $1/*.$machine.rpm; }
	for machine in x86_64 noarch; do
		test $(rpm --eval "%{lua:print(rpm.vercmp('$(of $OLD)', '$(of $NEW)'))}") = -1
	done`

// TestVersionsAscend has dpkg and rpm order the releases, later builds, and the next release.
func TestVersionsAscend(t *testing.T) {
	needPrograms(t, "git", "dpkg", "rpm")

	builds := versionsOfBuilds(t)
	next, _, _ := strings.Cut(builds[0], "-")
	checkAscending(t, slices.Concat(versionsInChangelog(t), builds, []string{next})...)

	// The packages of 0.2.0 and 0.3.0 have this version.
	checkAscending(t, "0.2.0-dev", builds[0])
}

func versionsOfBuilds(t *testing.T) (versions []string) {
	r := release{source: ".."}
	out, err := r.run([]string{"WORK=" + t.TempDir(), "GIT_CONFIG_GLOBAL=/dev/null"}, "sh", "-ec", history)
	if err != nil {
		t.Fatal(err)
	}

	for line := range strings.Lines(string(out)) {
		version, hash, _ := strings.Cut(line, " ")
		if !strings.Contains(version, hash[:7]) {
			t.Errorf("version = %s, want it to name the commit %.7s", version, hash)
		}
		versions = append(versions, version)
	}
	return versions
}

// versionsInChangelog returns the numbers of the releases, the oldest first.
func versionsInChangelog(t *testing.T) (versions []string) {
	text, err := os.ReadFile("../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}

	headings := regexp.MustCompile(`(?m)^## (.*) \(commit `).FindAllStringSubmatch(string(text), -1)
	if len(headings) == 0 {
		t.Fatal(`the changelog has no heading "VERSION (commit …)"`)
	}

	for _, heading := range slices.Backward(headings) {
		versions = append(versions, heading[1])
	}
	return versions
}

// checkAscending makes empty packages of each version, and compares them with those before.
func checkAscending(t *testing.T, versions ...string) {
	previous := ""
	for _, version := range versions {
		r := release{source: "..", work: t.TempDir(), out: t.TempDir(), version: version, archs: []string{"amd64"}}
		if err := r.writePackages(); err != nil {
			t.Fatal(err)
		}

		if previous != "" {
			shell(t, r.work, fmt.Sprintf("OLD=%s NEW=%s", previous, r.out)+ascending)
		}
		previous = r.out
	}
}
