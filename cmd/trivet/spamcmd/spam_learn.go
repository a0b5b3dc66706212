package spamcmd

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/format/mailfile"
	"trivet/imap/migrate"
	"trivet/node/antispam"
	"trivet/node/control"
	"trivet/spam"
	"trivet/storage"
)

func (c spamCommands) spamLearnCommand() *cobra.Command {
	cmd := cli.Command("learn ham|spam|both FILE|DIR...",
		"Train the filter on messages, mbox files or directories; both: DIR/ham, DIR/spam", 2,
		cli.Unlimited, nil)
	account := cmd.Flags().String("account", "",
		"address of the account whose filter to train; default: the server-wide filter")
	wait := cmd.Flags().Bool("wait", false, "wait until all messages are learned")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		l := &training{
			Invocation: c.Invocation,
			ctx:        cmd.Context(),
			Lessons:    antispam.Lessons{Address: *account},
			unwanted:   args[0] == "spam",
		}
		teach, label := l.tree, args[0]
		switch args[0] {
		case "ham", "spam":
		case "both":
			teach, label = l.labelled, "ham or spam"
		default:
			return cli.UsageOf(cmd, fmt.Errorf("invalid label %q; use ham, spam or both", args[0]))
		}
		if err := c.Ask(cmd.Context(), "spam.key", control.Nothing{}, &l.key); err != nil {
			return err
		}
		for _, path := range args[1:] {
			if err := teach(path); err != nil {
				return err
			}
		}
		if err := l.send(); err != nil {
			return err
		}
		for *wait && l.out.Waiting > 0 {
			if err := l.pause(); err != nil {
				return err
			}
		}
		return c.Print(l.out,
			cli.Line("%d messages taught as %s; %d wait to be learned", l.out.Queued,
				label, l.out.Waiting))
	}
	return cmd
}

// training extracts the features of messages and sends them to the node in batches.
type training struct {
	*cli.Invocation
	ctx context.Context
	key spam.Key
	antispam.Lessons
	unwanted bool // whether the current file is spam
	size     int
	out      antispam.LearnResult
}

// labelled trains on the mail in dir/ham and dir/spam, in the order given by dir/order or else in a
// fixed shuffle. A filter that learns one class first underestimates the word frequencies of the
// other.
func (l *training) labelled(dir string) error {
	samples, ordered, err := spam.Samples(dir)
	if err != nil {
		return err
	}
	if !ordered {
		rand.New(rand.NewPCG(0, 1)).Shuffle(len(samples), func(i, j int) {
			samples[i], samples[j] = samples[j], samples[i]
		})
	}
	for _, s := range samples {
		l.unwanted = s.Unwanted
		if err := l.file(filepath.Join(dir, s.Path)); err != nil {
			return err
		}
	}
	return nil
}

// tree trains on a file, or on all files under a directory that are not hidden.
func (l *training) tree(root string) error {
	return filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return fmt.Errorf("teach: %w", err)
		case path != root && strings.HasPrefix(d.Name(), "."):
			if d.IsDir() && d.Name() != "." {
				return fs.SkipDir
			}
			return nil
		case d.IsDir() || !d.Type().IsRegular() && path != root:
			return nil
		}
		return l.file(path)
	})
}

// file trains on a single message or on the messages of an mbox file.
func (l *training) file(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("teach: %w", err)
	}
	defer f.Close()
	r := bufio.NewReader(f)
	if head, _ := r.Peek(mailfile.HeadSize); mailfile.IsMbox(head) {
		err = migrate.SplitMbox(r, antispam.MaxTrainingFile, func(m migrate.MboxMessage) error {
			if m.Octets == nil {
				return errTaughtSize
			}
			return l.message(m.Octets)
		})
	} else {
		var raw bytes.Buffer
		if _, err = raw.ReadFrom(io.LimitReader(r, antispam.MaxTrainingFile+1)); err == nil {
			err = l.message(raw.Bytes())
		}
	}
	if err != nil {
		return fmt.Errorf("teach %s: %w", path, err)
	}
	return nil
}

var errTaughtSize = fmt.Errorf("message is larger than %d MiB; "+
	"name files with one message each, or mbox files", antispam.MaxTrainingFile>>20)

func (l *training) message(raw []byte) error {
	if len(raw) > antispam.MaxTrainingFile {
		return errTaughtSize
	}
	features, err := spam.FeaturesOf(l.key, raw)
	if err != nil {
		return err
	}
	hash := sha256.Sum256(raw)
	entry := antispam.Lesson{
		Hash:     hash[:storage.SpamHashSize],
		Unwanted: l.unwanted,
		Features: features.Marshal(),
	}
	l.Messages = append(l.Messages, entry)
	l.size += len(entry.Features)
	if len(l.Messages) == storage.MaxLessonBatch || l.size > antispam.MaxLessonBytes {
		return l.send()
	}
	return nil
}

// send submits the current batch, then waits while the node's training backlog is too long.
func (l *training) send() error {
	if len(l.Messages) == 0 {
		return nil
	}
	var out antispam.LearnResult
	if err := l.Ask(l.ctx, "spam.learn", l.Lessons, &out); err != nil {
		return err
	}
	l.out.Queued, l.out.Waiting = l.out.Queued+out.Queued, out.Waiting
	l.Messages, l.size = l.Messages[:0], 0
	for l.out.Waiting > antispam.TaughtRoom {
		if err := l.pause(); err != nil {
			return err
		}
	}
	return nil
}

// pause sleeps briefly and then updates the size of the node's training backlog.
func (l *training) pause() error {
	select {
	case <-l.ctx.Done():
		return l.ctx.Err()
	case <-time.After(antispam.TaughtPause):
	}
	var out antispam.LearnResult
	if err := l.Ask(l.ctx, "spam.learn", antispam.Lessons{Address: l.Address}, &out); err != nil {
		return err
	}
	l.out.Waiting = out.Waiting
	return nil
}
