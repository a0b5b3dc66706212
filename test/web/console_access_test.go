package web

import (
	"testing"

	"trivet/test/internal/browser"
)

func TestBrowserConsoleCompletionIsAccessible(t *testing.T) {
	t.Parallel()
	a := newAgenda(t)
	a.node.Command("", "database", "add", "shop", "--dialect", "auto")
	a.node.Command("", "sql", "-d", "shop", "-c",
		"CREATE TABLE item AS SELECT ' ' AS re1, 2 re2, 3 re3, 4 re4, 5 re5, 6 re6, 7 re7, 8 re8")
	a.Open("/sql/shop?_table=item&_write=1")
	a.has("sql-editor.live")
	a.run(`document.querySelector("#sql").focus(); document.querySelector("#sql").select()`)
	a.TypeAhead("SELECT * FROM item\rWHERE re")
	a.has(".offers :nth-child(12)")
	a.Accessible(browser.Checker(t), "sql-completion")
}
