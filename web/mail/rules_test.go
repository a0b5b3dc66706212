package mail

import (
	"strings"
	"testing"

	"trivet/storage"
	"trivet/web/mail/ruleform"
)

func (h *house) deliver(text string) {
	h.t.Helper()
	c, err := h.store.Prepare(h.t.Context(), strings.NewReader(text))
	h.must(err)
	defer c.Close()
	_, err = h.store.Deliver(h.t.Context(), storage.Delivery{
		Transaction: c.Hash(), Content: c, Received: h.clock(), Recipients: []int64{h.ann.ID},
	})
	h.must(err)
}

// ruleKey returns the key of the rule at a place in the list.
func (h *house) ruleKey(place int) string {
	rules, err := h.store.Rules(h.t.Context(), h.ann.ID)
	h.must(err)
	return ruleKeys(rules)[place]
}

func TestRules(t *testing.T) {
	h := newHouse(t)
	const list = "List-Id: <go.example>\r\n"
	h.deliver(list + "X-Kind: digest\r\n\r\nold")
	h.deliver(list + "\r\nshort")
	h.must(h.store.SetFilters(t.Context(), h.ann.ID, []storage.Filter{{From: "boss", Flag: true}}))
	stale := h.value(h.page(rulesPath), "version")
	form := func(more ...string) []string {
		return append(more, "match", "all", "match", "any", "where", idText(h.boxes["Archive"].ID),
			"group", "0", "field", "list", "header", "", "operator", "is", "value", "go.example",
			"group", "1", "field", "over", "header", "", "operator", "is", "value", "1 kB",
			"group", "1", "field", "header", "header", "X-Kind", "operator", "exists", "value", "")
	}
	h.hasNot(h.submit(200, rulesPath, form("row", "1-1")...), "X-Kind")
	h.has(h.submit(422, rulesPath, form("do", "add", "forward", "nobody")...), `value="X-Kind"`)
	h.has(h.submit(200, rulesPath, form("do", "add")...),
		"and (Size over <strong>1 kB</strong> or X-Kind is present)")
	h.submit(422, rulesPath, "do", "remove:"+h.ruleKey(0), "version", stale)
	h.has(h.page(rulesPath+"?edit="+h.ruleKey(1)), `value="go.example"`, `value="save:`)
	h.submit(200, rulesPath, form("do", "save:"+h.ruleKey(1), "label", "Go", "continue", "1")...)
	h.submit(200, rulesPath, "do", "down:"+h.ruleKey(0))

	h.deliver(list + "From: boss@x.example\r\n\r\n" + strings.Repeat("long ", 300))
	if it := h.items("Archive", 1)[0]; it.Keywords != "Go" || it.Flags != storage.FlagFlagged {
		t.Errorf("delivered as %+v", it)
	}
	page := h.submit(200, "/mail/rules/apply", "mailbox", idText(h.boxes["INBOX"].ID))
	h.has(h.items("Archive", 2)[1].Keywords, "Go")
	h.submit(200, "/mail/act", "do", "undo", "undo", h.value(page, "undo"))
	h.submit(200, rulesPath, "do", "switch:"+h.ruleKey(0))
	h.deliver(list + "X-Kind: new\r\n\r\n")
	h.items("INBOX", 3)
}

// Links and buttons keep their rule when another client inserts one before it.
func TestRulesAreNamedByKey(t *testing.T) {
	h := newHouse(t)
	boss, shop := storage.Filter{From: "boss", Flag: true}, storage.Filter{From: "shop", Flag: true}
	h.must(h.store.SetFilters(t.Context(), h.ann.ID, []storage.Filter{boss}))
	_, key, _ := strings.Cut(h.page(rulesPath), "?edit=")
	key, _, _ = strings.Cut(key, `"`)
	h.must(h.store.SetFilters(t.Context(), h.ann.ID, []storage.Filter{shop, boss}))
	h.has(h.page(rulesPath+"?edit="+key), `value="boss"`)
	h.hasNot(h.submit(200, rulesPath, "do", "remove:"+key, "sure", "1"), "boss")
	h.has(h.submit(422, rulesPath, "do", "remove:"+key, "sure", "1"), "changed elsewhere", "shop")
}

func TestEditsOfOneRuleMerge(t *testing.T) {
	h := newHouse(t)
	set := func(from ...string) {
		var filters []storage.Filter
		for _, who := range from {
			filters = append(filters, storage.Filter{From: who, Seen: true})
		}
		h.must(h.store.SetFilters(t.Context(), h.ann.ID, filters))
	}
	save := func(status int, page string, more ...string) string {
		form := []string{"do", submatch(`name="do" value="([^"]*)" hidden`, page), "edit", inputValue("edit", page),
			"shown", inputValue("shown", page), "name", inputValue("name", page), "match", "all", "group", "0", "field", "from",
			"operator", "contains", "value", inputValue("value", page), "seen", "1"}
		return h.submit(status, rulesPath, append(form, more...)...)
	}

	set("boss", "shop")
	older := h.page(rulesPath + "?edit=" + h.ruleKey(0))
	set("chief", "shop")
	merged := save(422, older, "flag", "1")
	h.has(merged, "both changes", `value="chief"`, `name="flag" value="1" checked`)
	h.hasNot(save(200, merged, "flag", "1"), "boss")

	rules, err := h.store.Rules(t.Context(), h.ann.ID)
	if err != nil || len(rules) != 2 || !ruleform.Of(rules[0]).Flag {
		t.Errorf("got %+v (%v), want two rules, the first with a star", rules, err)
	}

	set("shop") // removed: no other rule is taken for it
	h.has(save(422, older, "flag", "1"), "as a new rule", `value="boss"`)
}
