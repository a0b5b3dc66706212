package thread

import (
	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Assign returns the thread of a content that enters the mailbox, links its message ids to that
// thread, and counts it. It returns the empty key for a content that was stored below [Level]: its
// ids have to be extracted first, see [Keeper.Keep].
//
// The message's own id decides first, and is linked if it was unknown. So all copies get the same
// thread for as long as the account has one of them.
func (k *Keeper) Assign(content int64) (Key, error) {
	m := Message{Content: content}
	_, err := k.db.Row("SELECT ids, thread FROM message WHERE id = ?", func(st *sqlite.Stmt) {
		m.IDs, m.References = st.ColumnText(0), st.ColumnText(1)
	}, content)
	if err != nil || m.IDs == "" {
		return "", err
	}
	l, err := lookUp(k.db, k.account, m)
	switch {
	case err != nil:
	case l.thread != "":
		err = k.Enter(l.thread)
	default:
		l.thread, l.root = m.RootName().In(k.account), m.Root()
		k.count(nil, 1)
	}
	if err != nil {
		return "", err
	}
	return l.thread, l.store(k.db)
}

// Keep is like Assign for a message stored below feature level [Level]. The message keeps the
// thread that clients have seen, and its ids are linked so that later replies join that thread.
func (k *Keeper) Keep(m Message) (Key, error) {
	l, err := lookUp(k.db, k.account, m)
	if err != nil {
		return "", err
	}
	l.thread, l.root = m.RootName().In(k.account), m.Root()
	if err := k.Enter(l.thread); err != nil {
		return "", err
	}
	return l.thread, l.store(k.db)
}

// links holds the threads that an account already has for the ids of one message.
type links struct {
	thread  Key    // thread of the first known message id
	root    string // the id that names thread; empty if thread_root has it, or there is none
	unknown []Key
	alone   bool // the message names no other
}

// selectThread finds the thread of a message id. The id that names a thread needs no link, which
// spares most deliveries a row.
const selectThread = `SELECT ifnull((SELECT thread FROM thread_link WHERE name = ?1),
	(SELECT thread FROM mailbox_message WHERE thread = ?1 LIMIT 1))`

func lookUp(c *engine.Conn, account int64, m Message) (links, error) {
	ids := m.ids()
	l := links{alone: len(ids) == 1}
	for _, id := range ids {
		key := m.name(id).In(account)
		var thread Key
		_, err := c.Row(selectThread, func(st *sqlite.Stmt) { thread = Column(st, 0) }, key.Value())
		switch {
		case err != nil:
			return l, err
		case thread == "":
			l.unknown = append(l.unknown, key)
		case l.thread == "" && thread == key:
			l.thread, l.root = thread, id
		case l.thread == "":
			l.thread = thread
		}
	}
	return l, nil
}

// store links the unknown ids to the thread. It records the thread's root, too, unless the message
// is that root.
func (l links) store(c *engine.Conn) error {
	for _, key := range l.unknown {
		if key == l.thread {
			continue
		}
		_, err := c.Exec("INSERT INTO thread_link VALUES (?, ?)", key.Value(), l.thread.Value())
		if err != nil {
			return err
		}
	}
	if l.alone || l.root == "" {
		return nil
	}
	_, err := c.Exec("INSERT OR IGNORE INTO thread_root VALUES (?, ?)", l.thread.Value(), l.root)
	return err
}

// forget deletes the links of a thread that has lost its last message.
func forget(c *engine.Conn, thread Key) error {
	linked, err := c.Exec("DELETE FROM thread_root WHERE thread = ?", thread.Value())
	if err == nil && linked > 0 {
		_, err = c.Exec("DELETE FROM thread_link WHERE thread = ?", thread.Value())
	}
	return err
}

// RemoveAccount deletes the links of all threads of an account.
func RemoveAccount(t *engine.Tx, account int64) error {
	first := []byte(Name("").In(account))
	last := []byte(Name("\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff").In(account))
	_, err := t.DeleteSpan(engine.Span{Table: "thread_link", Column: "name", First: first, Last: last}, 0)
	if err == nil {
		_, err = t.DeleteSpan(engine.Span{Table: "thread_root", Column: "thread", First: first, Last: last}, 0)
	}
	return err
}
