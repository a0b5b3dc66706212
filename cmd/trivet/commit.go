package main

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"strings"
	"time"
)

// nextRelease is the number that the changelog's section "Unreleased" will get.
const nextRelease = "0.8.0"

// stamp is "HASH,SECONDS,COUNT[,dirty]". The linker sets it to the output of packaging/stamp.
var stamp string

// archiveStamp becomes a stamp in the output of git archive; see .gitattributes.
const archiveStamp = "$Format:%H,%ct,0$"

// commit identifies the source of a binary. It is zero if the source is unknown.
type commit struct {
	hash    string
	seconds int64 // Unix time
	count   int   // of the commits that the clone has up to this one; 0: unknown
	dirty   bool  // there are uncommitted changes
}

// builtFrom returns the commit of this binary.
func builtFrom() commit {
	return cmp.Or(parseStamp(stamp), parseStamp(archiveStamp), recordedByGo())
}

func parseStamp(text string) (c commit) {
	_, err := fmt.Sscan(strings.ReplaceAll(text, ",", " "), &c.hash, &c.seconds, &c.count)
	if err != nil {
		return commit{}
	}

	c.dirty = strings.HasSuffix(text, ",dirty")
	return c
}

// recordedByGo returns the commit that a plain go build notes in the binary.
func recordedByGo() commit {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return commit{}
	}

	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}

	made, err := time.Parse(time.RFC3339, settings["vcs.time"])
	if err != nil {
		return commit{}
	}
	return commit{hash: settings["vcs.revision"], seconds: made.Unix(), dirty: settings["vcs.modified"] == "true"}
}

// version returns a prerelease of nextRelease that is higher for a later commit. The time comes
// first, because shallow clones and archives know it too. The count orders the commits of one second,
// as a rebase makes them. The hash does not follow a "+", which the tag of an image cannot have.
func (c commit) version() string {
	if c.hash == "" {
		return nextRelease + "-dev"
	}

	made := time.Unix(c.seconds, 0).UTC().Format("20060102150405")
	version := fmt.Sprintf("%s-dev.%s.%d.g%.7s", nextRelease, made, c.count, c.hash)
	if c.dirty {
		version += ".dirty"
	}
	return version
}
