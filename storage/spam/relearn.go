package spam

import (
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// maxRelearned is the number of each account's newest learned messages that are requeued when the
// model format changes.
const maxRelearned = 1000

// relearnSpam deletes all models when the cluster reaches [modelFormatLevel], and
// requeues their messages that still exist. It also resets the accounts' training quotas. Sender
// reputations count these lessons a second time.
//
// Below that level, lessons stay queued and nodes of this release do not score content.
func relearnSpam(t *engine.Tx, raised engine.LevelRaised) error {
	if raised.Level != modelFormatLevel {
		return nil
	}
	learned, err := engine.ScanAll(t.DB, `SELECT account_id, hash, unwanted FROM (SELECT account_id, hash, unwanted, n,
		row_number() OVER (PARTITION BY account_id ORDER BY n DESC) AS back
		FROM spam_learned) WHERE back <= ? ORDER BY n`, func(st *sqlite.Stmt) SpamLesson {
		return SpamLesson{Account: st.ColumnInt64(0), Hash: engine.ColumnBytes(st, 1),
			Unwanted: st.ColumnBool(2), Source: LessonAgain, Features: []byte{}}
	}, maxRelearned)
	if err != nil {
		return err
	}
	err = t.Clear("spam_learned", "spam_model", "spam_page", "spam_delta", "spam_share")
	if err != nil {
		return err
	}
	quota := lessonQuota{}
	for _, l := range learned {
		last := append(slices.Clone(l.Hash), slices.Repeat([]byte{0xff}, SpamHashSize)...)
		found, err := t.DB.Row("SELECT id FROM message WHERE hash BETWEEN ? AND ?",
			func(st *sqlite.Stmt) { l.Message = st.ColumnInt64(0) }, l.Hash, last)
		if err == nil && found {
			err = quota.add(t, l)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
