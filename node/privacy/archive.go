package privacy

import (
	"context"
	"io"
	"strings"

	"trivet/node/control"
	"trivet/storage"
)

// The operations on archives.
var (
	Retain = control.Spec[Retention, Archives]{Name: "archive.retain", Args: "DOMAIN DAYS",
		Summary: "Keep a sealed copy of all mail of a domain for DAYS days; 0 stops archiving",
		Long:    true}
	Hold = control.Spec[NewHold, Archives]{Name: "archive.hold", Args: "ADDRESS REASON",
		Summary: "Keep all mail of an account until the hold is released", Long: true}
	Release = control.Spec[control.Named, Archives]{Name: "archive.release", Args: "ADDRESS",
		Summary: "Release a legal hold"}
	SetAuditor = control.Spec[Auditor, Archives]{Name: "archive.auditor", Args: "DOMAIN ADDRESS",
		Summary: "Let an account search the archive of a domain"}
	ListArchives = control.Spec[control.Nothing, Archives]{Name: "archive.list",
		Summary: "List archives, auditors and legal holds"}
	Search = control.Spec[Query, storage.ArchiveFound]{Name: "archive.search", Args: "DOMAIN",
		Summary: "Search an archive; the search is logged", Long: true}
	ShowLog = control.Spec[LogPage, []storage.ArchiveAccess]{Name: "archive.log", Args: "DOMAIN",
		Summary: "Show who searched and read an archive"}
)

// Inputs and results of the archive operations.
type (
	Retention struct {
		Domain string `json:"domain"`
		Days   int64  `json:"days"`
	}
	NewHold struct {
		Address string `json:"address"`
		Reason  string `json:"reason"`
	}
	Auditor struct {
		Domain  string `json:"domain"`
		Address string `json:"address"`
		Remove  bool   `json:"remove" help:"revoke the role"`
	}
	Query struct {
		Domain  string `json:"domain"`
		Text    string `json:"text" help:"words that must all occur"`
		Account string `json:"account" help:"only the mail of this account"`
		Since   string `json:"since" help:"first day, as 2026-01-31"`
		Until   string `json:"until" help:"last day"`
		After   int64  `json:"after" help:"continue after this ID, for the next page"`
	}
	LogPage struct {
		Domain string `json:"domain"`
		After  int64  `json:"after" help:"the last ID of the previous page"`
	}
	ArchivedMessage struct {
		Domain string `json:"domain"`
		ID     int64  `json:"id"`
	}
	Archives struct {
		Domains []storage.ArchiveDomain `json:"domains"`
		Holds   []storage.LegalHold     `json:"holds"`
	}
)

func (s *Service) archives(ctx context.Context) (a Archives, err error) {
	if a.Domains, err = s.Store.Archive.Domains(ctx); err == nil {
		a.Holds, err = s.Store.Archive.Holds(ctx)
	}
	return a, err
}

// changed returns err if it is not nil, and otherwise the updated archives.
func (s *Service) changed(ctx context.Context, err error) (Archives, error) {
	if err != nil {
		return Archives{}, err
	}
	return s.archives(ctx)
}

func (s *Service) retain(ctx context.Context, in Retention) (Archives, error) {
	return s.changed(ctx, s.Store.Archive.SetRetention(ctx, in.Domain, in.Days))
}

func (s *Service) hold(ctx context.Context, in NewHold) (Archives, error) {
	if strings.TrimSpace(in.Reason) == "" {
		return Archives{}, control.Invalid("place a legal hold", "give a reason")
	}
	return s.changed(ctx, s.Store.Archive.SetHold(ctx, in.Address, in.Reason))
}

func (s *Service) release(ctx context.Context, in control.Named) (Archives, error) {
	return s.changed(ctx, s.Store.Archive.SetHold(ctx, in.Name, ""))
}

func (s *Service) setAuditor(ctx context.Context, in Auditor) (Archives, error) {
	return s.changed(ctx, s.Store.Archive.SetAuditor(ctx, in.Domain, in.Address, in.Remove))
}

func (s *Service) search(ctx context.Context, in Query) (storage.ArchiveFound, error) {
	return s.Store.Archive.Search(ctx, storage.ArchiveOperator, storage.ArchiveQuery(in))
}

func (s *Service) log(ctx context.Context, in LogPage) ([]storage.ArchiveAccess, error) {
	return s.Store.Archive.Log(ctx, in.Domain, in.After)
}

func (s *Service) read(ctx context.Context, in ArchivedMessage) (file, error) {
	body, err := s.Store.Archive.Open(ctx, storage.ArchiveOperator, in.Domain, in.ID)
	return func(w io.Writer) error {
		defer body.Close()
		return body.WriteRange(w, 0, body.Size())
	}, err
}
