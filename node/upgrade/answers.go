package upgrade

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/feature/encryption"
	"trivet/internal/node/answers"
	"trivet/internal/storage/reserve"
	"trivet/node/datadir"
	"trivet/storage"
)

// trialLevel is a feature level from which every release has `restore --trial`.
const trialLevel = 16

// testFlag returns the flag with which r makes a test restore. 0.7.0 is the first that knows --test.
func (r Release) testFlag() string {
	const levelOf070 = 20
	if r.Level < levelOf070 {
		return "--trial"
	}
	return "--test"
}

// planComparison sets u.queries, or says in r why they are not compared. This release has restored the copy.
func (u *Upgrade) planComparison(ctx context.Context, r *Result) {
	queries, err := u.listQueries(ctx)
	switch {
	case err != nil:
		r.omitAll(err)
	case len(queries) == 0:
	case u.CompareTime <= 0:
		r.omitAll(errors.New("--compare-time is 0"))
	case r.Level < trialLevel:
		r.omitAll(fmt.Errorf("%v is too old for that", r.Release))
	default:
		u.queries = queries
	}
}

// omitAll records that no answers are compared.
func (r *Result) omitAll(reason error) {
	r.NotCompared = []string{oneLine("views and saved queries", reason)}
}

// listQueries reads the views and saved queries from the copy.
func (u *Upgrade) listQueries(ctx context.Context) (all []answers.Query, err error) {
	if u.trialKey != nil {
		if err := encryption.OpenWithKey(string(u.copy()), u.trialKey); err != nil {
			return nil, err
		}
	}

	store, err := openStopped(u.copy())
	if err != nil {
		return nil, err
	}
	defer store.Close()
	defer translateSQL(ctx, store)()

	return answers.List(ctx, store)
}

// compareAnswers adds to r what the two releases answer differently. The new one has restored the copy from the
// backup id. What prevents the comparison is reported in r, and does not fail the check.
func (u *Upgrade) compareAnswers(ctx context.Context, r *Result, disk reserve.Disk, id string) {
	old, done, err := u.oldBinary(ctx, r.Release)
	if err != nil {
		r.omitAll(err)
		return
	}
	defer done()
	u.say("comparing the answers of %v and %v", old.Release, r.Release)

	logins := map[string]string{}
	startNew := func(ctx context.Context) (answers.Node, error) {
		return u.serveCopy(ctx, binary{u.Binary, r.Release}, logins)
	}
	startOld := func(ctx context.Context) (answers.Node, error) {
		clear(logins)
		if err := u.restore(ctx, old.path, &id, old.testFlag()); err != nil {
			return answers.Node{}, err
		}
		return u.serveCopy(ctx, old, logins)
	}

	var report answers.Report
	err = disk.Guard(ctx, u.Work, func(ctx context.Context) (err error) {
		report, err = answers.Compare(ctx, u.queries, startOld, startNew, u.CompareTime)
		return err
	})
	if err != nil {
		r.omitAll(err)
		return
	}

	r.Changes = append(r.Changes, report.Differences...)
	r.Compared, r.NotCompared = report.Compared, report.NotCompared
}

// comparisonAdvice returns a line with the command that compares answers, if dir is the copy of a release that
// cannot. Such a release prints nothing of the new one but its changes.
func comparisonAdvice(ctx context.Context, dir datadir.Dir, store *storage.Store) []string {
	if filepath.Base(string(dir)) != "trial" || originalOf(dir) == "" {
		return nil
	}

	defer translateSQL(ctx, store)()
	if all, err := answers.List(ctx, store); err == nil && len(all) == 0 {
		return nil
	}

	self, err := os.Executable()
	if err != nil {
		self = os.Args[0]
	}
	command := fmt.Sprintf("%s upgrade --check %[1]s --data %s", shellWord(self), shellWord(string(originalOf(dir))))
	if old, err := filepath.EvalSymlinks(executableOf(os.Getppid())); err == nil && isTrivet(old) {
		command += " --old " + shellWord(old)
	}

	return []string{"this command does not compare the answers of views and saved queries; if you have not done that yet, " +
		"then before you upgrade, and with the same --backup, --identity and --work, run: " + command}
}

var plainWord = lazyregexp.New(`^[\w./-]+$`)

func shellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
