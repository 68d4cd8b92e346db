package balance

// Transfer is a number of connections that go from one loop to another.
type Transfer struct{ From, To, Conns int }

// Spread returns the transfers after which the first n loops have equal numbers of connections, give or take one, and
// the others have none. conns has the present number for each loop; loops beyond its end have none. No loop both gives
// and takes, and there are fewer transfers than loops.
func Spread(conns []int, n int) (plan []Transfer) {
	total := 0
	for _, count := range conns {
		total += count
	}
	surplus := make([]int, max(len(conns), n))
	copy(surplus, conns)
	for i := range n {
		surplus[i] -= total / n
		if i < total%n {
			surplus[i]--
		}
	}
	to := 0
	for from := range surplus {
		for surplus[from] > 0 {
			for surplus[to] >= 0 {
				to++
			}
			moved := min(surplus[from], -surplus[to])
			plan = append(plan, Transfer{from, to, moved})
			surplus[from] -= moved
			surplus[to] += moved
		}
	}
	return plan
}
