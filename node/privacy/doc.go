// Package privacy implements the operations that laws require: archives, legal holds, the export of
// all data about a person, and erasure. It also tracks erased data outside the state: in this
// node's log and in the backups.
package privacy
