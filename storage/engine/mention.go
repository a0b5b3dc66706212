package engine

import "zombiezen.com/go/sqlite"

// Mention is a place that gives mail or a right to whoever has an address or a domain.
type Mention struct {
	Name    string // the address or the domain, in lower case
	Place   string // description for users, such as "member of the group board@example.org"
	Cleared bool   // the removal of the name removes it from this place
}

// Mentions finds and clears the names that a table has as text.
type Mentions struct {
	// Find returns at least the mentions whose name contains a text.
	Find func(c *Conn, text string) ([]Mention, error)
	// Clear removes an address from the table; nil: an administrator has to decide.
	Clear func(t *Tx, address string) error
}

// SQLMentions returns [Mentions] made of a query for names and places, and of a statement, which may
// be empty. Both take one parameter.
func SQLMentions(find, clear string) Mentions {
	m := Mentions{Find: func(c *Conn, text string) (found []Mention, err error) {
		err = c.Rows(find, func(st *sqlite.Stmt) bool {
			found = append(found, Mention{Name: st.ColumnText(0), Place: st.ColumnText(1)})
			return true
		}, text)
		return found, err
	}}

	if clear != "" {
		m.Clear = func(t *Tx, address string) error {
			_, err := t.DB.Exec(clear, address)
			return err
		}
	}
	return m
}
