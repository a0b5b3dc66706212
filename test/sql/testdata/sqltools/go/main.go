// A small application for each of Go's tools: sqltools TOOL. The connection is in PG* variables.
package main

import (
	"database/sql"
	"log"
	"os"
	"strings"
	"testing/fstest"
	"time"

	"github.com/golang-migrate/migrate/v4"
	migratepg "github.com/golang-migrate/migrate/v4/database/postgres"
	"github.com/golang-migrate/migrate/v4/source/iofs"
	"github.com/lib/pq"
	"github.com/pressly/goose/v3"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"
)

var at = time.Date(2026, 3, 1, 10, 0, 0, 120e6, time.Local)

func main() {
	switch files := (fstest.MapFS{}); os.Args[1] {
	case "gorm":
		withGORM()
	case "goose":
		goose.SetBaseFS(files)
		withFiles(func(db *sql.DB, name, text string) error {
			files[name+".sql"] = &fstest.MapFile{Data: []byte("-- +goose Up\n" + text)}
			return goose.Up(db, ".")
		})
	default:
		withFiles(func(db *sql.DB, name, text string) error {
			files[name+".up.sql"] = &fstest.MapFile{Data: []byte(text)}
			driver := must(migratepg.WithInstance(db, &migratepg.Config{}))
			return must(migrate.NewWithInstance("iofs", must(iofs.New(files, ".")), "",
				driver)).Up()
		})
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return v
}

// withFiles uses lib/pq.
func withFiles(up func(db *sql.DB, name, text string) error) {
	db := must(sql.Open("postgres", ""))
	must(0, up(db, "1_item", "CREATE TABLE item (id serial PRIMARY KEY, at timestamptz, n text);"))
	must(db.Exec("INSERT INTO item (at, n) VALUES ($1, $2)", at, "1.5"))
	must(0, up(db, "2_price", "ALTER TABLE item ALTER n TYPE numeric(8,2) USING n::numeric;"))
	var n string
	row := db.QueryRow("SELECT n FROM item WHERE at IN ($1) AND id = ANY ($2)", at,
		pq.Array([]int{1}))
	if err := row.Scan(&n); n != "1.50" {
		log.Fatal(n, err)
	}
}

type Sale struct {
	ID, PersonID uint
	Price        float64 `gorm:"type:numeric(8,2)"`
	At           time.Time
}

func withGORM() {
	db := must(gorm.Open(postgres.Open("")))
	{
		type Person struct {
			gorm.Model
			Name  string `gorm:"size:20;uniqueIndex"`
			Sales []Sale
		}
		must(0, db.AutoMigrate(&Person{}, &Sale{}))
		must(0, db.Create(&Person{Name: "Ann", Sales: []Sale{{Price: 2.5, At: at}}}).Error)
	}
	type Person struct {
		gorm.Model
		Name  string `gorm:"size:40;uniqueIndex;not null;default:nobody;comment:As printed"`
		OK    bool   `gorm:"default:true"`
		Sales []Sale
	}
	must(0, db.AutoMigrate(&Person{}, &Sale{}))
	must(0, db.Callback().Raw().Register("unchanged", func(db *gorm.DB) {
		if text := db.Statement.SQL.String(); !strings.HasPrefix(text, "COMMENT") {
			log.Fatal("a start without a change migrates: ", text)
		}
	}))
	must(0, db.AutoMigrate(&Person{}, &Sale{}))
	var ann Person
	must(0, db.Preload("Sales", "at BETWEEN ? AND ?", at, at).First(&ann, "ok = ?", true).Error)
	if len(ann.Sales) != 1 || ann.Sales[0].Price != 2.5 || !ann.Sales[0].At.Equal(at) {
		log.Fatalf("%+v", ann)
	}
}
