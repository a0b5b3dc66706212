package admin

import (
	"time"

	"trivet/storage"
)

// complianceActions are the forms for archives, legal holds and erasures.
var complianceActions = map[string]action{
	"archive-retain": {op: "archive.retain", subject: by("domain"), sure: "archive.sure-retain",
		input: func(_ *call, f form) (any, error) {
			days, err := f.whole("days")
			return object{"domain": f.text("domain"), "days": days}, err
		}},
	"archive-auditor": {op: "archive.auditor", sure: "admin.sure-right", deletes: filled("remove"), subject: by("address"),
		input: func(_ *call, f form) (any, error) {
			return object{"domain": f.text("domain"), "address": f.text("address"),
				"remove": f.on("remove")}, nil
		}},
	"archive-hold": {op: "archive.hold", subject: by("address"), input: texts("address", "reason")},
	"archive-release": {op: "archive.release", subject: by("name"), input: named("name"),
		sure: "archive.sure-release"},
	"account-erase": {op: "account.erase", subject: by("account"), sure: "erasure.sure",
		effects: fateOfAliases, input: texts("account", "reference", "aliases"), gone: "/admin/compliance"},
	"erasure-scrub": {op: "erasure.scrub", input: texts(), sure: "erasure.sure-scrub"},
}

type compliancePage struct {
	Domains  []storage.ArchiveDomain
	Holds    []storage.LegalHold
	Erasures []struct {
		ID                                     int64
		Reference, Stage, Unchecked, Versioned string
		Erased                                 time.Time
		SealedUntil                            time.Time `json:"sealed_until"`
		Nodes, Backups                         []string
	}
}

func loadCompliance(c *call) (any, error) {
	var p compliancePage
	return &p, c.askAll([]question{
		{"archive.list", object{}, &p}, {"erasure.list", object{}, &p.Erasures}})
}

type accessPage struct {
	Log  []storage.ArchiveAccess
	Next int64
}

func loadArchiveLog(c *call) (any, error) {
	var p accessPage
	after, err := form{Values: c.req.URL.Query()}.whole("after")
	if err != nil {
		return nil, err
	}
	err = c.ask("archive.log", object{"domain": c.req.PathValue("name"), "after": after}, &p.Log)
	if len(p.Log) == storage.ArchivePage {
		p.Next = p.Log[len(p.Log)-1].ID
	}
	return p, err
}
