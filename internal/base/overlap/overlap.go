// Package overlap runs tasks that seldom wait, such as lookups that a cache usually answers. They
// run in turn on the caller's goroutine, and concurrently from the moment that one has to wait.
package overlap

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
)

// Task is one of the functions that [Run] calls.
type Task func(context.Context)

type group struct {
	ctx      context.Context
	tasks    []Task
	taken    atomic.Int32
	panicked atomic.Pointer[string]
	running  sync.WaitGroup
}

type groupKey struct{}

// Run calls the tasks, and returns when all have returned. It panics if a task panics.
func Run(ctx context.Context, tasks ...Task) {
	g := &group{tasks: tasks}
	g.ctx = context.WithValue(ctx, groupKey{}, g)
	g.running.Add(len(tasks))
	for task := g.take(); task != nil; task = g.take() {
		task(g.ctx)
		g.running.Done()
	}
	g.running.Wait()
	if cause := g.panicked.Load(); cause != nil {
		panic(*cause)
	}
}

// Waiting announces that the caller is about to wait. If ctx is that of a task, the tasks that have
// not begun are started on their own goroutines.
func Waiting(ctx context.Context) {
	g, ok := ctx.Value(groupKey{}).(*group)
	if !ok {
		return
	}
	for task := g.take(); task != nil; task = g.take() {
		go g.runApart(task)
	}
}

// take returns the next task that has not begun, or nil.
func (g *group) take() Task {
	if i := int(g.taken.Add(1)) - 1; i < len(g.tasks) {
		return g.tasks[i]
	}
	return nil
}

// runApart runs a task on a goroutine of its own, and keeps its panic and stack for [Run].
func (g *group) runApart(task Task) {
	defer g.running.Done()
	defer func() {
		if cause := recover(); cause != nil {
			report := fmt.Sprintf("%v\n\n%s", cause, debug.Stack())
			g.panicked.Store(&report)
		}
	}()
	task(g.ctx)
}
