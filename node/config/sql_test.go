package config

import (
	"testing"
	"time"

	"trivet/storage"
)

func TestSQLLimitsThatAreSetHold(t *testing.T) {
	for file, want := range map[string]storage.SQLLimits{
		"":                            {},
		"sql-effect-size = '64MiB'":   {EffectBytes: 64 << 20},
		"sql-statement-time = '30s'":  {ReadTime: 30 * time.Second},
		"sql-write-time = '0s'":       {WriteTime: 10 * time.Second},
		"sql-transaction-time = '5m'": {TransactionTime: 5 * time.Minute},
		"sql-large-transactions = false": {ReadTime: time.Minute, WriteTime: 10 * time.Second,
			TransactionTime: 5 * time.Minute, EffectBytes: 64 << 20},
	} {
		want.IdleTime, want.ResultBytes = time.Minute, 1<<30
		if s, err := loadFrom(t, file); err != nil || s.SQLLimits() != want {
			t.Errorf("%q: %+v, %v", file, s.SQLLimits(), err)
		}
	}
}
