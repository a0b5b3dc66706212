package raft

import (
	"context"
	"time"

	hraft "github.com/hashicorp/raft"
)

// pipeline bounds what it sends, and ends with the first refusal: the library takes no answer after that one, and would wait for
// ever in AppendEntries for room that only a taken answer makes. Its Shutdown would wait for that.
type pipeline struct {
	hraft.AppendPipeline
	silent  func(term uint64) error // see transport
	answers chan hraft.AppendFuture
	stop    context.Context // done when it is closed, or the transport
	cancel  context.CancelFunc

	commit uint64    // the index that the follower was told last
	told   time.Time // when that changed
}

func newPipeline(stop context.Context, inner hraft.AppendPipeline, silent func(uint64) error) *pipeline {
	p := &pipeline{AppendPipeline: inner, silent: silent, answers: make(chan hraft.AppendFuture)}
	p.stop, p.cancel = context.WithCancel(stop)
	go p.relay()
	return p
}

// relay hands answers on until one is a refusal.
func (p *pipeline) relay() {
	defer p.AppendPipeline.Close()
	for {
		select {
		case answer := <-p.AppendPipeline.Consumer():
			select {
			case p.answers <- answer:
			case <-p.stop.Done():
				return
			}
			if !answer.Response().Success {
				return
			}
		case <-p.stop.Done():
			return
		}
	}
}

// Consumer implements raft.AppendPipeline.
func (p *pipeline) Consumer() <-chan hraft.AppendFuture { return p.answers }

// Close implements raft.AppendPipeline.
func (p *pipeline) Close() error {
	p.cancel()
	return p.AppendPipeline.Close()
}

// AppendEntries implements raft.AppendPipeline.
func (p *pipeline) AppendEntries(args *hraft.AppendEntriesRequest, resp *hraft.AppendEntriesResponse) (hraft.AppendFuture, error) {
	if err := p.silent(args.Term); err != nil {
		return nil, err
	}
	args.Entries, args.LeaderCommitIndex = bounded(args.Entries), p.paced(args.LeaderCommitIndex)
	return p.AppendPipeline.AppendEntries(args, resp)
}

// paced raises the commit index once in a commitTimeout, so that a follower applies many entries
// in one transaction. It stores them at once all the same, and who waits there learns by itself.
func (p *pipeline) paced(commit uint64) uint64 {
	if commit > p.commit && time.Since(p.told) >= commitTimeout {
		p.commit, p.told = commit, time.Now()
	}
	return p.commit
}
