package upgrade

import (
	"strings"
	"testing"

	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/storage/storagetest"
)

func TestTrialNamesTriggersThatSeeOtherValues(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	defer translateSQL(ctx, f.Store)()
	ann := f.AddAccount("ann@example.org")
	f.Must(storagetest.ErrorOf(f.CreateDatabaseIn(ctx, "postgresql", "shop", ann.Address, 0)))

	var earlier []routine.Routine
	for name, step := range map[string]string{
		"generated": "NEW.n = NEW.g", "whole": "IF NEW IS DISTINCT FROM OLD THEN NEW.n = 1; END IF",
		"place": "RAISE NOTICE '%', TG_TABLE_NAME", "plain": "NEW.n = OLD.g",
	} {
		earlier = append(earlier, routine.Routine{Name: name, Returns: routine.TriggerRow, Language: "plpgsql",
			Body: "BEGIN " + step + "; RETURN NEW; END"})
	}
	f.MustSQL(ann, "shop", "SET trivet.untranslated = on; "+storing(earlier))
	f.MustSQL(ann, "shop", `CREATE TABLE t (n int, g int GENERATED ALWAYS AS (2 * n) STORED);
		CREATE TABLE parts (n int) PARTITION BY LIST (n);
		CREATE TRIGGER bad_generated BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION generated();
		CREATE TRIGGER bad_whole BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION whole();
		CREATE TRIGGER bad_place AFTER INSERT ON parts FOR EACH ROW EXECUTE FUNCTION place();
		CREATE TRIGGER later AFTER UPDATE ON t FOR EACH ROW EXECUTE FUNCTION generated();
		CREATE TRIGGER plain BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION plain();
		CREATE TRIGGER place BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION place();
		CREATE TRIGGER whole BEFORE UPDATE ON parts FOR EACH ROW EXECUTE FUNCTION whole()`)

	lines := pgsql.Must(tryStored(ctx, f.Store))
	if got := strings.Join(lines, "\n"); len(lines) != 3 || strings.Count(got, "trigger bad_") != 3 {
		t.Errorf("got\n%s\nwant a line for each of the three bad triggers", got)
	}
}
