package bins

import "math"

// The estimates that Aerospike derives from sketches. Products are converted to float64 before they are added to,
// which keeps processors from fusing the two operations.

// countFor estimates the number of different values, under the rules of the request.
func (k *sketch) countFor(a *arguments) int64 {
	if a.level13 {
		return k.count()
	}
	return int64(k.cardinality())
}

// cardinality is count with the bias correction for the number of registers from the HyperLogLog paper
// (Flajolet, Fusy, Gandouet and Meunier, 2007).
func (k *sketch) cardinality() float64 {
	size := float64(k.size())
	alpha := 0.7213 / (1 + 1.079/size)
	if small := [...]float64{0.673, 0.697, 0.709}; k.index-minIndex < len(small) {
		alpha = small[k.index-minIndex]
	}
	return min(math.Round(alpha*size*size/k.harmonicSum()), maxEstimate)
}

// overlap estimates the size of the intersection of two or more sketches, and their Jaccard similarity. If there are
// more than maxIntersected, they must have the same number of minhash bits, other than 0.
func overlap(ks []*sketch) (common, similarity float64) {
	folded := alike(ks)
	all := union(folded)
	total := all.cardinality()
	if all.minhash > 0 {
		if total == 0 {
			return 0, math.NaN()
		}
		same, used := all.agreement(folded)
		if len(ks) == 2 {
			same = max(0, same-all.collisions(ks[0].cardinality(), ks[1].cardinality()))
		}
		return math.Round(float64(total * (same / used))), same / used
	}
	// Without minhash bits, use inclusion and exclusion.
	common = -total
	for _, k := range ks {
		common += k.cardinality()
	}
	if len(ks) == maxIntersected {
		common = -common
		for i := range ks {
			pair, _ := overlap([]*sketch{ks[i], ks[(i+1)%len(ks)]})
			common += pair
		}
	}
	common = max(0, common)
	return common, common / total
}

// collisions returns the number of registers in which two sketches like k agree by chance, if they hold the given
// numbers of unrelated values.
func (k *sketch) collisions(first, second float64) float64 {
	sum := 0.0
	for rank := 1; rank <= 1<<rankBits; rank++ {
		// One value gives a particular register at least this rank with the probability reach.
		reach := math.Ldexp(1, 1-rank-k.index)
		exactly := func(values float64) float64 {
			return wholePower(1-float64(reach/2), uint64(values)) - wholePower(1-reach, uint64(values))
		}
		sum += float64(exactly(first) * exactly(second))
	}
	return math.Ldexp(sum, k.index-k.minhash)
}

// wholePower is x to the n, by repeated squaring. Unlike math.Pow, it gives the same result on every processor.
func wholePower(x float64, n uint64) float64 {
	result := 1.0
	for ; n > 0; n >>= 1 {
		if n&1 == 1 {
			result = float64(result * x)
		}
		x = float64(x * x)
	}
	return result
}
