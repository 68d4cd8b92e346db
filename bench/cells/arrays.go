package cells

import (
	"fmt"
	"strconv"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/base/rng"
)

// Of the peers, only Redis has arrays.
var arrayCells = []Cell{
	arrayCell("ar-mem", "B/element", denseIntegers.bytesPerElement, "MEMORY USAGE of 1 M consecutive integers"),
	arrayCell("ar-mem-text", "B/element", denseTexts.bytesPerElement, "the same for texts of 20 bytes"),
	arrayCell("ar-mem-sparse", "B/element", sparseIntegers.bytesPerElement, "for integers scattered below 2^40"),
	arrayCell("ar-set", CPUPerOpUnit, denseIntegers.fill, "ARMSET of 100 of the consecutive integers"),
	arrayCell("ar-set-sparse", CPUPerOpUnit, sparseIntegers.fill, "the same for the scattered ones"),
	arrayCell("ar-get", CPUPerOpUnit, denseIntegers.reading(500_000, getElement), "ARGET of a consecutive integer"),
	arrayCell("ar-get-sparse", CPUPerOpUnit, sparseIntegers.reading(500_000, getElement), "ARGET of a scattered one"),
	arrayCell("ar-range", CPUPerOpUnit, denseTexts.reading(50_000, getRange), "ARGETRANGE of 100 texts"),
	arrayCell("ar-sum", CPUPerOpUnit, denseIntegers.reading(20, sumAll), "AROP SUM of all consecutive integers"),
	arrayCell("ar-sum-sparse", CPUPerOpUnit, sparseIntegers.reading(3, sumAll), "the same for the scattered ones"),
}

func arrayCell(name, unit string, measure func(*server, rig.Options) float64, about string) Cell {
	return Cell{name, "arrays", unit, low, NoLimit, NoLimit, rig.WithRedis(rig.OnFreshServers(measure)), about}
}

const (
	arrayElements = 1_000_000
	arrayBatch    = 100 // elements in one command
)

// arrayShape says where the element number n of the array k stands, and what it holds.
type arrayShape struct {
	index func(n uint64) uint64
	value string // a format for n
}

var (
	denseIntegers  = arrayShape{consecutiveIndex, "%d"}
	denseTexts     = arrayShape{consecutiveIndex, "value:%014d"}
	sparseIntegers = arrayShape{scatteredIndex, "%d"}
)

func consecutiveIndex(n uint64) uint64 { return n }

// scatteredIndex gives each n another index, because the factor is odd.
func scatteredIndex(n uint64) uint64 { return n * 0x9e3779b97f4a7c15 % (1 << 40) }

func arrayBatches(o rig.Options) int64 { return o.Scaled(arrayElements / arrayBatch) }

// fill returns the server's microseconds for each batch.
func (shape arrayShape) fill(s *server, o rig.Options) float64 {
	return sendAll(s, arrayBatches(o), func(batch int) []string {
		command := []string{"ARMSET", "k"}
		for i := range arrayBatch {
			n := uint64(batch*arrayBatch + i)
			command = append(command, strconv.FormatUint(shape.index(n), 10), fmt.Sprintf(shape.value, n))
		}
		return command
	})
}

func (shape arrayShape) bytesPerElement(s *server, o rig.Options) float64 {
	shape.fill(s, o)
	return float64(s.Run("MEMORY USAGE k SAMPLES 0").Int()) / float64(s.Run("ARCOUNT k").Int())
}

// reading measures commands that each get the index of a random element.
func (shape arrayShape) reading(commands int64, command func(i uint64) []string) func(*server, rig.Options) float64 {
	return func(s *server, o rig.Options) float64 {
		shape.fill(s, o)
		chance, elements := rng.New(traffic.Seed), uint64(arrayBatches(o)*arrayBatch)
		return sendAll(s, o.Scaled(commands), func(int) []string {
			return command(shape.index(chance.Uint64n(elements)))
		})
	}
}

func getElement(index uint64) []string { return []string{"ARGET", "k", fmt.Sprint(index)} }

func getRange(index uint64) []string {
	return []string{"ARGETRANGE", "k", fmt.Sprint(index), fmt.Sprint(index + arrayBatch - 1)}
}

func sumAll(uint64) []string { return []string{"AROP", "k", "0", "18446744073709551614", "SUM"} }
