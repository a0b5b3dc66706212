package engine

// Trigger lets a part react to a command of a lower part, which cannot import it. For example,
// removing an account deletes its mailboxes in the same transaction.
type Trigger struct{ handler any }

// On returns a trigger for the events of type E.
func On[E any](handle func(*Tx, E) error) Trigger { return Trigger{handle} }

// Emit runs the triggers of an event, in the order in which the parts were registered.
func Emit[E any](t *Tx, event E) error {
	for _, trigger := range t.machine.triggers {
		if handle, ok := trigger.handler.(func(*Tx, E) error); ok {
			if err := handle(t, event); err != nil {
				return err
			}
		}
	}
	return nil
}
