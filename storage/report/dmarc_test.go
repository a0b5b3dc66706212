package report_test

import (
	"fmt"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/report"
	"trivet/storage/storagetest"
)

const maxRowBytes = 4096

func TestSenderCounts(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	f.Must(f.CountSenders(ctx, []report.SenderCount{{10, "a.example", "x", 2},
		{10, "a.example", "y", 5}, {11, "a.example", "x", 1}, {11, "b.example", "x", 1},
		{10, "a.example", strings.Repeat("x", maxRowBytes+1), 1}}))
	f.Must(f.CountSenders(ctx, []report.SenderCount{{10, "a.example", "x", 4}}))
	domains := func(before int64) string {
		t.Helper()
		found, err := f.SenderDomains(ctx, before, 10)
		f.Must(err)
		return fmt.Sprint(found)
	}
	counts := func(before int64, limit int) string {
		t.Helper()
		found, err := f.SenderCounts(ctx, before, "a.example", limit)
		f.Must(err)
		return fmt.Sprint(found)
	}
	if got := domains(10) + domains(11) + domains(12); got != "[][a.example][a.example b.example]" {
		t.Error(got)
	}
	if got := counts(12, 10) + counts(12, 1) +
		counts(10, 10); got != "[{10 a.example x 6} {10 a.example y 5}][{10 a.example x 6}][]" {
		t.Error(got)
	}
	f.Must(f.ForgetSenders(ctx, 11, "a.example"))
	if got := counts(12, 10); got != "[{11 a.example x 1}]" {
		t.Error(got)
	}
	f.Must(f.ForgetSenders(ctx, 12, ""))
	if got := domains(12); got != "[]" {
		t.Error(got)
	}
	f.Sound()
}

func TestDMARCReports(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	f.AddAccount("alice@example.org")
	given := report.DMARCReport{Organization: "mx.example.net", ReportID: "1",
		Domain: "Example.org", Begin: 100, End: 200,
		Rows: []report.DMARCReportRow{{"192.0.2.1", 3, "none", "pass", "fail", "example.org"},
			{"192.0.2.2", 9, "reject", "fail", "fail", "example.org"}}}
	f.Must(f.AddDMARCReport(ctx, given))
	f.Must(f.AddDMARCReport(ctx, given)) // sent twice, kept once
	given.Domain, given.ReportID, given.Rows = "sub.example.org", "2", nil
	f.Must(f.AddDMARCReport(ctx, given))
	for _, domain := range []string{"example.com", "badexample.org"} {
		given.Domain = domain
		if err := f.AddDMARCReport(ctx, given); storage.KindOf(err) != storage.KindNotFound {
			t.Errorf("%s: %v", domain, err)
		}
	}
	all, err := f.DMARCReports(ctx, "", 10)
	f.Must(err)
	own, err := f.DMARCReports(ctx, "example.org", 10)
	f.Must(err)
	if len(all) != 2 || len(own) != 1 || own[0].Messages != 12 || own[0].Failed != 9 {
		t.Fatalf("%+v %+v", all, own)
	}
	rows, err := f.DMARCReportRows(ctx, own[0].ID)
	f.Must(err)
	if len(rows) != 2 || rows[0].Count != 9 || rows[1].Source != "192.0.2.1" {
		t.Errorf("%+v", rows)
	}
	if _, err := f.DMARCReportRows(ctx, 1<<40); storage.KindOf(err) != storage.KindNotFound {
		t.Error(err)
	}
	f.Sound()
}
