package sheet

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
)

// In the files of these tests, _ ends a line.
func TestRowsThatAreNoData(t *testing.T) {
	for file, want := range map[string]string{
		"n,sum_A,1_B,2_Total,3":                                   "total 4",
		"n;sum_A;1.200,50 €_B;2,25 €_Summe:;1.202,75 €":           "total 4",
		"n,sum_A,$0.33_B,$0.33_C,$0.33_Grand Total,$1.00":         "suspect 5",
		"n,sum_A,10.33_B,10.33_C,10.33_Grand Total,31.00":         "suspect 5",
		"id,n,qty,price_1,A,2,1.5_2,B,3,2.5_,TOTAL,5,2":           "suspect 4",
		"n,qty_A,4_B,5_,9":                                        "suspect 4",
		"day,n,qty_2026-01-01,A,4_2026-01-02,B,5_Total,,12":       "suspect 4",
		"n,a,b_A,40,1_B,50,2_C,60,4_Yhteensä,150,7":               "suspect 5",
		"n,qty_A,4_B,6_Total,10_Average,5":                        "suspect 4 suspect 5",
		"r,n,q_N,A,1_N,B,2_N Total,,3_S,C,4_S Total,,4_Total,,7":  "total 4 total 6 total 7",
		"i,n_a,1_b,2_Subtotal,3_c,4_d,5_Subtotal,9_Total,12":      "total 4 total 7 total 8",
		"i,n_a,1_b,2_Subtotal,3_c,4_d,5_Subtotal,9_Total,13":      "suspect 4 suspect 7 suspect 8",
		"i,n_a,1_b,2_Subtotal,3_c,4_d,5_Subtotal,9":               "suspect 4 suspect 7",
		"i,n_a,1_b,2_Subtotal,4_c,4_Total,7":                      "suspect 6",
		"i,n_a,1_A Total,1_b,2_c,-2_Subtotal,0_d,4_Total,5":       "total 3 total 6 total 8",
		"i,n_a,1_Sum,1_b,2_Sum,2_Q1 Total,3_c,4_Total,7":          "total 3 total 5 total 6 total 8",
		"i,n_a,1_Total Recall,5_Subtotal,6_c,4_Total,10":          "total 4 total 6",
		"r,i,n_N,a,1_N,b,2_N,Subtotal,3_S,c,4_Total,,7":           "total 4 total 6",
		"i;n_a;0,10 €_b;0,20 €_Summe;0,30 €_c;1 €_Gesamt;1,30 €":  "total 4 total 6",
		"title,n_Alien,2_Heat,4_Mean Streets,3_Up,1":              "suspect 4",
		"title,n_Alien,2_Heat,4_Mean Streets,3_Total,9":           "total 5 suspect 4",
		"title,n_Alien,2_Heat,4_Total Recall,6":                   "suspect 4",
		"station,l_Aral,20_Shell,30_Total,50_Esso,40":             "suspect 4",
		"station,l_Aral,20_Total,20":                              "suspect 3",
		"id,station,l_1,Aral,20_2,Shell,30_3,Total,50":            "suspect 4",
		"station,land,l_Aral,DE,20_Shell,UK,30_Total,unknown,50":  "suspect 4",
		"payee,note,n_Ann,rent,100_Bob,rent,150_Cho,,250":         "suspect 4",
		"rating,votes_Good,12_Poor,4_Average,8":                   "suspect 4",
		"a,n,v_bolt,1,100_nut,2,200_screw,1,100_hook,4,400":       "suspect 5",
		"id,n,a,b_1,A,0.1,0_2,B,0.2,0_,Grand Total,0.3,0":         "total 4",
		"n,weight_,kg_A,1_B,2":                                    "units 2",
		"n,w_,kg_A,1_n,w_B,2_n,w_C,5_n,w_D,7":                     "units 2 header 4 header 6 header 8",
		"t,v,p_s,m/s,[hPa]_1,2,3":                                 "units 2",
		"day,n,price_YYYY-MM-DD,text,in EUR_2026-01-01,A,1.5":     "units 2",
		"Name,Menge,Preis_name,quantity,price_A,1,2.5_B,2,3.5":    "header 2",
		"n,Sales,_,Q1,Q2_,€,€_A,1,2_B,3,4_C,5,6":                  "suspect 2",
		"n,qty_A,1_n,qty_B,5":                                     "header 3",
		"company,sales_Shell,10_BP,20_Total,25":                   "suspect 4",
		"company,sales_Shell,10_Total,25_BP,20":                   "",
		"company,land,sales_Shell,UK,10_BP,UK,20_Total,France,30": "suspect 4",
		"id,company_1,Shell_2,BP_3,Total":                         "suspect 4",
		"film,year_Alien,1979_Total Recall,1990":                  "",
		"n,qty_A,1_B,2_C,3":                                       "",
		"a,b_1,1_1,1_2,2":                                         "",
		"n,qty_A,0_B,0_,0":                                        "",
		"n,a,b_A,n/a,unknown_B,1,2_C,3,4":                         "",
		"n,a,b_A,sick,sick_B,1,2_C,3,4":                           "", // a word among numbers is another question
		"n,a_A,(5)_B,1_C,3":                                       "",
		"n,a_A,many_B,1_C,3":                                      "", // a word among numbers is another question
		"Name,Menge_name,how many_A,1_B,2":                        "header 2",
		"Artikel,Preis_item,price_A,1.5_B,2.5":                    "header 2",
		"Menge_Quantity_1_2":                                      "header 2",
		"Ort,Höhe_place,altitude_Ulm,478_Kiel,5":                  "", // a word among numbers is another question
		"n,qty_A,many_B,1_C,3_Total,7":                            "suspect 5",
		"n,unit,size_Flour,kg,L_Milk,l,M":                         "",
		"n,size_Shirt,L_Shoe,42_Boot,44":                          "",
		"Kunde,Ort_customer,city_Ann,Ulm_Bob,Kiel":                "suspect 2",
		"Team,Leiter_team,lead_A,Ann_B,Bob":                       "suspect 2",
		"n,plan,actual_,2025,2026_A,1,2_B,3,7":                    "suspect 2",
		"n,sum_Total,3_A,1_B,2":                                   "total 2",
		"id,n_Total,30_1,10_2,20_Total,30":                        "total 2 total 5",
		"n,sum_Total,4_A,1_B,2":                                   "suspect 2",
		"n,qty_,9_A,4_B,5":                                        "suspect 2",
		"n,qty_C,3_A,1_B,2":                                       "",
		",house_Ann,7a_Bob,12_Cho,9":                              "suspect 2",
		"n,a,b_A,,_B,1,2":                                         "",
	} {
		file = strings.ReplaceAll(file, "_", "\n")
		l, _, err := read(t, file, Options{})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, row := range l.Skipped {
			got = append(got, fmt.Sprint(row.Reason, " ", row.Line))
		}
		for _, row := range append([]Cell{l.SuspectHeader}, l.Suspects...) {
			if row.Line != 0 {
				got = append(got, fmt.Sprint("suspect ", row.Line))
			}
		}
		if strings.Join(got, " ") != want || strings.Contains(want, "suspect") != l.Questions().Has(AskHeader, AskTotal) {
			t.Errorf("%q: %s; want %s", file, got, want)
		}
		few, _, err := read(t, file, Options{SkipTotals: true})
		if err != nil || few.Rows != l.Rows-len(l.Suspects) || few.Suspects != nil {
			t.Errorf("%q without totals: %+v, %v", file, few, err)
		}
		all, _, err := read(t, file, Options{KeepAllRows: true})
		if err != nil || all.Rows != l.Rows+len(l.Skipped) || len(all.Skipped) > 0 {
			t.Errorf("%q with all rows: %+v, %v", file, all, err)
		}
	}
}

// Of seeded tables with extra and invalid rows, exactly the rows of data are read, and each other
// row is named.
func TestBalanceOfTables(t *testing.T) {
	need.FullRun(t)
	for _, seed := range seeds.List(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		lines, sum, invalid := []string{"item,place,weight"}, 0, 0
		var rows, skipped []string
		extra := func(chance int, reason SkipReason, text string) {
			if random.IntN(chance) == 0 {
				lines = append(lines, text)
				skipped = append(skipped, fmt.Sprint(reason, len(lines)))
				invalid += strings.Count(string(reason), string(InvalidRow))
			}
		}
		extra(2, UnitsRow, ",,kg")
		for range 2 + random.IntN(40) {
			name, n := []string{"Total", "Sum 41", "Nut", "kg"}[random.IntN(4)], 1+random.IntN(9)
			lines, sum = append(lines, fmt.Sprintf("%s,Ulm,%d", name, n)), sum+n
			rows = append(rows, fmt.Sprintf("%s|Ulm|%d", name, n))
			extra(30, InvalidRow, "short,1")
			extra(30, InvalidRow, `"5" nail,Ulm,1`)
			extra(30, HeaderRow, lines[0])
		}
		extra(2, TotalRow, fmt.Sprint("Total,,", sum))
		file := strings.Join(lines, "\n")
		l, got, err := read(t, file, Options{SkipInvalid: true})
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		var named []string
		for _, row := range l.Skipped {
			named = append(named, fmt.Sprint(row.Reason, row.Line))
		}
		if got != strings.Join(rows, " ") || fmt.Sprint(named) != fmt.Sprint(skipped) {
			t.Fatalf("seed %d: skipped %s, want %s\n%s", seed, named, skipped, file)
		}
		_, _, err = read(t, file, Options{})
		if (err != nil) != (invalid > 0) || err != nil && strings.Count(err.Error(), "\n") != invalid {
			t.Fatalf("seed %d has %d invalid rows: %v", seed, invalid, err)
		}
	}
}

func TestNameTellsPricesFromVersions(t *testing.T) {
	for name, want := range map[string]string{"Price": "REAL", "Version": "TEXT", "x": "TEXT"} {
		l, _, err := read(t, name+"\n1.9\n1.10\n", Options{})
		if err != nil || l.Columns[0].Type != want {
			t.Errorf("%s: %+v, %v", name, l, err)
		}
	}
}

func TestSubtotalsDoNotDecideTypes(t *testing.T) {
	l, rows, err := read(t, "id,n\n1,10\n2,20\nSubtotal,30\n3,5\nTotal,35\n", Options{})
	if err != nil {
		t.Fatal(err)
	}

	const want = "INTEGER 1|10 2|20 3|5"
	if got := l.Columns[0].Type + " " + rows; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
