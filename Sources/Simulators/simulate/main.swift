import ArgumentParser
import StoreSimulation

Simulate.main()
