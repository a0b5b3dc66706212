package config

import (
	"cmp"
	"time"

	"github.com/spf13/pflag"

	"trivet/storage"
)

// soft ends the usage of a limit whose default does not bind large transactions.
const soft = "; unless it is set, sql-large-transactions lets writes exceed it"

// givenLimits records which of those limits the administrator has set, even if to the default.
type givenLimits struct{ statementTime, writeTime, transactionTime, effectSize bool }

// tracked is a value that records whether it was set.
type tracked struct {
	pflag.Value
	given *bool
}

func (t tracked) wasSet() bool { return *t.given }

// Set implements [pflag.Value].
func (t tracked) Set(text string) error {
	*t.given = true
	return t.Value.Set(text)
}

// given reports whether the key is tracked and was set.
func (k Key) given() bool {
	t, ok := k.Value.(interface{ wasSet() bool })
	return ok && t.wasSet()
}

// SQLLimits returns the time and size limits for SQL clients. A default that large transactions may
// exceed is returned as zero.
func (s Settings) SQLLimits() storage.SQLLimits {
	usual, given := storage.DefaultSQLLimits(), s.sqlGiven
	if !s.SQLLargeTransactions {
		given = givenLimits{true, true, true, true}
	}
	return storage.SQLLimits{
		ReadTime:        hardLimit(time.Duration(s.SQLStatementTime), usual.ReadTime, given.statementTime),
		WriteTime:       hardLimit(time.Duration(s.SQLWriteTime), usual.WriteTime, given.writeTime),
		TransactionTime: hardLimit(time.Duration(s.SQLTransactionTime), usual.TransactionTime, given.transactionTime),
		IdleTime:        time.Duration(s.SQLIdleTime),
		ResultBytes:     int64(s.SQLResultSize),
		EffectBytes:     hardLimit(int64(s.SQLEffectSize), usual.EffectBytes, given.effectSize),
	}
}

// hardLimit returns a limit that was set or changed, and otherwise 0. Setting 0 selects the usual value.
func hardLimit[T ~int64](value, usual T, given bool) T {
	if value == usual && !given {
		return 0
	}
	return cmp.Or(value, usual)
}
