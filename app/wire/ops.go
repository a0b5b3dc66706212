package wire

import (
	"time"

	"trivet/internal/app/workers"
)

// Command is the command-line argument that runs the binary as a child.
const Command = "app-child"

// Operations sent by the node. The first frame is Probe, Build or Load, with a [Setup].
const (
	Probe     = "probe" // the head of the answer says whether Landlock applies
	Build     = "build"
	Load      = "load" // an event: evaluate the program in the body
	Fetch     = "fetch"
	Email     = "email"
	Scheduled = "scheduled"
	Reply     = "reply"
	Refuse    = "refuse" // a call failed; the head says why
	Pull      = "pull"   // asks for the next Chunk of a response
	Abort     = "abort"  // nobody waits for the response any more
	Cancel    = "cancel" // the event's time is up
)

// Operations sent by the child, other than calls.
const (
	Source  = "source" // requests the file named in the body
	Built   = "built"
	Log     = "log"
	Respond = "respond"
	Chunk   = "chunk" // an empty chunk ends the response
	Fail    = "fail"  // the handler, its response or the build failed; the body says why
	Done    = "done"  // the event has finished; carries a [Usage]
)

// Names of the limits that the child enforces.
const (
	LimitCPU    = "cpu"
	LimitMemory = "memory"
)

// Setup configures a child. It is the head of the first frame.
type Setup struct {
	CPU         time.Duration     `json:"cpu"`
	StartCPU    time.Duration     `json:"startCPU"` // processor time limit for Build or Load
	JobCPU      time.Duration     `json:"jobCPU"`   // for Email and Scheduled
	Memory      int64             `json:"memory"`
	ChildMemory int64             `json:"childMemory"`
	MaxFrame    int64             `json:"maxFrame"`
	TooLarge    string            `json:"tooLarge"` // the error for a frame above MaxFrame
	Variables   map[string]string `json:"variables"`
	Bindings    []workers.Binding `json:"bindings,omitempty"`
	Workerd     bool              `json:"workerd,omitempty"`
	Bundling    workers.Bundling  `json:"bundling,omitzero"`
	Entry       string            `json:"entry,omitempty"`
	Files       []string          `json:"files,omitempty"`
}

// Usage holds the resources that an event used.
type Usage struct {
	CPU      time.Duration `json:"cpu"`
	Memory   int64         `json:"memory"`
	Exceeded string        `json:"exceeded,omitempty"` // the limit that ended the event
}
