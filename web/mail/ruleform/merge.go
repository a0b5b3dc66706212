package ruleform

import "reflect"

// Merge returns the stored form with the fields in which typed differs from shown. The conditions are one field, and
// so is the destination.
func Merge(shown, stored, typed Form) Form {
	if r, problem := typed.Rule(); problem == nil { // a browser also sends the hidden parts of a row
		typed = Of(r)
	}

	take(&stored.Name, shown.Name, typed.Name)
	take(&stored.Groups, shown.Groups, typed.Groups)
	take(&stored.Flag, shown.Flag, typed.Flag)
	take(&stored.Seen, shown.Seen, typed.Seen)
	take(&stored.Label, shown.Label, typed.Label)
	take(&stored.Forward, shown.Forward, typed.Forward)
	take(&stored.Continue, shown.Continue, typed.Continue)
	if typed.Mailbox != shown.Mailbox || typed.Trash != shown.Trash {
		stored.Mailbox, stored.Trash = typed.Mailbox, typed.Trash
	}
	return stored
}

func take[T any](stored *T, shown, typed T) {
	if !reflect.DeepEqual(shown, typed) {
		*stored = typed
	}
}
