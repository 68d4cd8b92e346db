package thread

import "testing"

func TestAging(t *testing.T) {
	eased := 0
	var aging Aging
	next := aging.Eased.Next()
	expect := func(urgency Urgency, timesEased int) {
		t.Helper()
		if next.Fired() {
			eased++
			next = aging.Eased.Next()
		}
		if aging.Urgency() != urgency || eased != timesEased {
			t.Fatalf("urgency %d, eased %d times; want %d and %d", aging.Urgency(), eased, urgency, timesEased)
		}
	}
	var young, old Age
	aging.Refused(&young)
	expect(NotUrgent, 0)
	aging.Refused(&young)
	expect(Overtaken, 0)
	for range 300 { // more than an Age can count
		aging.Refused(&old)
	}
	expect(Starving, 0)
	aging.Served(&old)
	expect(Overtaken, 1)
	aging.Served(&young)
	aging.Served(&young)
	expect(NotUrgent, 2)
}
