package mailview

import (
	"slices"
	"strings"

	"trivet/pgsql/syntax"
)

// Inbox is the mailbox by which a query may filter without a [Warning]: only a copy in Sent comes before it.
const Inbox = "INBOX"

var (
	oneRowForEach = syntax.NewKeywords("my_email email")
	perMailbox    = syntax.NewKeywords("message recipient header attachment body search spam_reason")
	tests         = syntax.NewKeywords("= == <> != < <= > >= ~ IN NOT IS LIKE ILIKE GLOB BETWEEN COLLATE")
)

// Warning returns a warning if a statement filters or groups my_email or email by mailbox, which names only one
// of the mailboxes that hold a message. Otherwise it returns "".
func Warning(tokens []syntax.Token) string {
	views, others := namesOf(tokens, oneRowForEach), namesOf(tokens, perMailbox)
	if views == nil {
		return ""
	}

	groups := slices.ContainsFunc(tokens, func(t syntax.Token) bool { return t.Is("GROUP") || t.Is("PARTITION") })
	inCondition, readsCopies := false, inQueriesOfCopies(tokens)
	for i, t := range tokens {
		inCondition = t.Is("WHERE") || t.Is("ON") || inCondition && !t.Is("SELECT") && !t.Is("ORDER") && !t.Is("JOIN")
		if !isColumnMailbox(tokens, i, others, readsCopies[i]) || at(tokens, i+1).Is("=") && at(tokens, i+2).Text == "'"+Inbox+"'" {
			continue
		}

		if groups || inCondition || tests.Has(at(tokens, i+1).Text) {
			return "mailbox names only one of the mailboxes that hold a message, so copies are left out; " +
				"use the view message, or the column mailboxes"
		}
	}
	return ""
}

// inQueriesOfCopies reports for each token whether the innermost SELECT around it reads a view of [perMailbox].
func inQueriesOfCopies(tokens []syntax.Token) []bool {
	queries := make([]int, len(tokens)) // each token's, as the position of its SELECT
	reads := make([]bool, len(tokens))
	var outer []int
	query := 0
	for i, t := range tokens {
		switch {
		case t.Is("("):
			outer = append(outer, query)
		case t.Is(")") && len(outer) > 0:
			query, outer = outer[len(outer)-1], outer[:len(outer)-1]
		case t.Is("SELECT"):
			query = i
		case perMailbox.Has(nameAt(tokens, i)) && isRelation(tokens, i):
			reads[query] = true
		}
		queries[i] = query
	}

	for i, query := range queries {
		reads[i] = reads[query]
	}
	return reads
}

// isColumnMailbox reports whether a token is the column mailbox, unless it is that of one of the other relations.
// readsOther says that its own query reads one of them.
func isColumnMailbox(tokens []syntax.Token, i int, others []string, readsOther bool) bool {
	if !strings.EqualFold(nameAt(tokens, i), "mailbox") || isRelation(tokens, i) || at(tokens, i+1).Is(".") || at(tokens, i-1).Is("AS") {
		return false
	}
	if !at(tokens, i-1).Is(".") {
		return !readsOther
	}
	return !slices.Contains(others, strings.ToLower(nameAt(tokens, i-2)))
}

// namesOf returns the names and aliases under which a statement reads some views.
func namesOf(tokens []syntax.Token, views syntax.Keywords) (names []string) {
	for i := range tokens {
		if !views.Has(nameAt(tokens, i)) || !isRelation(tokens, i) {
			continue
		}

		alias := i + 1
		if at(tokens, alias).Is("(") { // the arguments of search
			alias += 1 + slices.IndexFunc(tokens[alias:], func(t syntax.Token) bool { return t.Is(")") })
		}
		if at(tokens, alias).Is("AS") {
			alias++
		}
		names = append(names, strings.ToLower(nameAt(tokens, i)), strings.ToLower(nameAt(tokens, alias)))
	}
	return names
}

// isRelation reports whether a name may be an item of FROM.
func isRelation(tokens []syntax.Token, i int) bool {
	if at(tokens, i-1).Is(".") {
		return strings.EqualFold(nameAt(tokens, i-2), Schema)
	}
	return at(tokens, i-1).Is("FROM") || at(tokens, i-1).Is("JOIN") || at(tokens, i-1).Is(",") && !at(tokens, i).Is("mailbox")
}

func nameAt(tokens []syntax.Token, i int) string {
	if t := at(tokens, i); t.Kind == syntax.Word || t.Kind == syntax.Quoted {
		return t.Value()
	}
	return ""
}

// at returns a token, or an empty one beyond either end.
func at(tokens []syntax.Token, i int) syntax.Token {
	if i < 0 || i >= len(tokens) {
		return syntax.Token{}
	}
	return tokens[i]
}
