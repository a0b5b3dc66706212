package node

import (
	"net/http"

	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/internal/mail/later"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/blobs"
	"trivet/internal/protocol/jmap/jmapcontacts"
	"trivet/internal/protocol/jmap/jmapmail"
	"trivet/internal/protocol/jmap/jmappush"
	"trivet/internal/protocol/jmap/sending"
	"trivet/internal/protocol/jmap/settings"
)

// newJMAPServer returns the JMAP server with its modules. It also sets n.jmapPush.
func (n *Node) newJMAPServer() *jmap.Server {
	s := jmap.New(jmap.Config{
		Store:   n.Store,
		Logger:  n.Log,
		Memory:  n.Memory,
		Auth:    n.authenticator.Load,
		Barrier: n.ReadBarrier,
		Observe: n.metrics.JMAPCall,
	})

	files := blobs.New(n.Store.Uploads, n.mail)
	submissions := &sending.Service{Mail: n.mail, Store: n.Store.Submissions, Later: later.New(n.Store),
		MaxSize: n.maxMessageSize, Now: n.Now}
	messages := &jmapmail.Service{Mail: n.mail, Store: n.Store, Blobs: files, MaxSize: submissions.MaxSize, Now: n.Now}
	contacts := &jmapcontacts.Service{Groupware: n.calendars.Service, Store: n.Store.Collections,
		OpenBlob: files.Open, Now: n.Now}
	files.Sources[jmapcontacts.BlobPrefix] = contacts.Blob

	s.Add(messages.Module(), submissions.Module(), contacts.Module())
	s.Add(settings.Modules(n.Store, n.mail, files)...)
	s.Add(files.Modules()...) // after the modules that bring shared accounts

	n.jmapPush = jmappush.New(jmappush.Config{Server: s, Store: n.Store, Connections: n.connections,
		Logger: n.Log, Now: n.Now, Sender: n.notifier.Sender})
	s.Add(n.jmapPush.Modules()...)
	return s
}

func (n *Node) jmapFeature() feature.Part {
	return feature.Part{
		Name:     "JMAP",
		Handlers: func() map[string]http.Handler { return n.newJMAPServer().Handlers() },
		Jobs:     func() []work.Job { return n.jmapPush.Jobs() },
		None:     feature.Operations | feature.Pages | feature.Findings,
	}
}
