package site

import (
	"context"
	"fmt"
	"time"

	"trivet/storage/engine"
)

const (
	// A site keeps its last keptDeployments deployments, and the last keptReleases of each
	// environment.
	keptDeployments = 10
	keptReleases    = 3
	// draftLife is the age at which an uncommitted draft is deleted.
	draftLife = 6 * time.Hour
	// dropBatch is the number of files that one command deletes.
	dropBatch = 1000
)

type (
	commitDraft struct {
		Draft   int64  `cbor:"1,keyasint"`
		Site    int64  `cbor:"2,keyasint"`
		By      string `cbor:"3,keyasint"`
		Trusted bool   `cbor:"4,keyasint"`
		Files   int    `cbor:"5,keyasint"`
		Bytes   int64  `cbor:"6,keyasint"`
	}
	switchSite struct {
		Site        int64  `cbor:"1,keyasint"`
		Environment string `cbor:"2,keyasint"`
		Number      int    `cbor:"3,keyasint"`
		By          string `cbor:"4,keyasint"`
	}
	dropSiteFiles struct {
		Deployment int64 `cbor:"1,keyasint"`
	}
)

// Switch makes a deployment the current one of an environment.
func (s *Store) Switch(
	ctx context.Context, site int64, environment string, number int, by string,
) error {
	return s.engine.Decide(ctx, kindSwitch, switchSite{site, environment, number, by})
}

func applyCommit(t *engine.Tx, b commitDraft) (any, error) {
	if err := Require(t, b.Site, Production); err != nil {
		return nil, err
	}
	number, err := integer(t.DB,
		"UPDATE site SET deployed = deployed + 1 WHERE id = ? RETURNING deployed", b.Site)
	if err != nil {
		return nil, err
	}
	n, err := t.DB.Exec(`UPDATE site_deployment SET site_id = ?2, number = ?3, created = ?4,
		author = ?5, trusted = ?6, files = ?7, bytes = ?8 WHERE id = ?1 AND number = 0
		AND ?7 = (SELECT count(*) FROM site_file WHERE deployment_id = ?1)`,
		b.Draft, b.Site, number, t.At, b.By, b.Trusted, b.Files, b.Bytes)
	if err != nil {
		return nil, err
	}
	if n == 0 {
		return nil, engine.Fail("deploy", engine.KindUnavailable,
			"some files of the upload are missing; deploy again")
	}
	if err := recordPosition(t, b.Draft); err != nil {
		return nil, err
	}
	return number, retire(t, b.Site, number-keptDeployments)
}

// retire marks the deployments up to a number for garbage collection, except recently served ones.
func retire(t *engine.Tx, site, upTo int64) error {
	if _, err := t.DB.Exec(`DELETE FROM site_release WHERE number <= ?2 AND id IN (
		SELECT id FROM (SELECT id, rank() OVER (PARTITION BY environment ORDER BY id DESC) AS age
		FROM site_release WHERE site_id = ?1) WHERE age > ?3)`,
		site, upTo, keptReleases); err != nil {
		return err
	}
	_, err := t.DB.Exec(`UPDATE site_deployment SET site_id = 0, created = 0
		WHERE site_id = ?1 AND number <= ?2
		AND number NOT IN (SELECT number FROM site_release WHERE site_id = ?1)`, site, upTo)
	return err
}

// Show does the work of [Store.Switch] inside another command.
func Show(t *engine.Tx, site int64, environment string, number int, by string) error {
	_, err := applySwitch(t, switchSite{site, environment, number, by})
	return err
}

func applySwitch(t *engine.Tx, b switchSite) (any, error) {
	if err := Require(t, b.Site, b.Environment); err != nil {
		return nil, err
	}
	n, err := t.DB.Exec(`INSERT OR REPLACE INTO site_release SELECT ?, site_id, ?, number, ?, ?
		FROM site_deployment WHERE site_id = ? AND number = ?`,
		t.NewID(), b.Environment, t.At, b.By, b.Site, b.Number)
	if err == nil && n == 0 {
		err = engine.Fail(fmt.Sprint("find deployment ", b.Number), engine.KindNotFound,
			"see 'trivet site show'")
	}
	return nil, err
}

// collect drops the files of retired deployments and abandoned drafts.
func (s *Store) collect(ctx context.Context, clockTrusted bool) error {
	before := int64(1) // a discarded deployment has created = 0, whatever the time is
	if clockTrusted {
		before = s.engine.Now().Add(-draftLife).UnixMilli()
	}
	for {
		var id int64
		err := s.engine.Read(ctx, func(c *engine.Conn) (err error) {
			id, err = integer(c,
				"SELECT id FROM site_deployment WHERE site_id = 0 AND created < ? LIMIT 1", before)
			return err
		})
		if err != nil || id == 0 {
			return engine.ReadError("collect deployments", err)
		}
		if err := s.engine.Decide(ctx, kindDropFiles, dropSiteFiles{id}); err != nil {
			return err
		}
	}
}

func applyDropFiles(t *engine.Tx, b dropSiteFiles) (any, error) {
	site, err := integer(t.DB, "SELECT site_id FROM site_deployment WHERE id = ?", b.Deployment)
	if err != nil || site != 0 { // committed meanwhile
		return nil, err
	}
	const first = "(SELECT * FROM site_file WHERE deployment_id = ?1 ORDER BY path LIMIT ?2)"
	if _, err := t.DB.Exec(`UPDATE message SET refs = refs - gone.n, unreferenced = ?3
		FROM (SELECT message_id, count(*) AS n FROM `+first+` GROUP BY message_id) gone
		WHERE id = gone.message_id`, b.Deployment, dropBatch, t.At); err != nil {
		return nil, err
	}
	n, err := t.DB.Exec(`DELETE FROM site_file WHERE deployment_id = ?1
		AND path IN (SELECT path FROM `+first+")", b.Deployment, dropBatch)
	if err == nil && n < dropBatch {
		_, err = t.DB.Exec("DELETE FROM site_deployment WHERE id = ?", b.Deployment)
	}
	return nil, err
}
