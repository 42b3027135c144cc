/* A first MPI program: every process sends the name of its node to the first one, which prints them. */
#include <mpi.h>
#include <stdio.h>

int main(int argc, char **argv) {
	char name[MPI_MAX_PROCESSOR_NAME];
	int rank, size, length;

	MPI_Init(&argc, &argv);
	MPI_Comm_rank(MPI_COMM_WORLD, &rank);
	MPI_Comm_size(MPI_COMM_WORLD, &size);
	MPI_Get_processor_name(name, &length);
	if (rank > 0)
		MPI_Send(name, length + 1, MPI_CHAR, 0, 0, MPI_COMM_WORLD);
	for (int from = 0; rank == 0 && from < size; from++) {
		if (from > 0)
			MPI_Recv(name, sizeof name, MPI_CHAR, from, 0, MPI_COMM_WORLD, MPI_STATUS_IGNORE);
		printf("process %d of %d on %s\n", from, size, name);
	}
	MPI_Finalize();
	return 0;
}
