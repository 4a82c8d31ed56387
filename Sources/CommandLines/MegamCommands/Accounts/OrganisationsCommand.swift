import AccountModel
import ArgumentParser
import GatewayClient
import REST

struct OrganisationsCommand: ParsableCommand {
    static let configuration = command(
        "organisations", "Manage organisations with their members, permissions and quotas.",
        [
            List.self, Add.self, Remove.self, Members.self, SetMember.self, RemoveMember.self, Show.self, Grant.self,
            Revoke.self, SetQuota.self,
        ])

    struct List: AccountCommand {
        static let configuration = command("list", "List your organisations.")

        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let rows: [Organisation] = try await gateway.list(["organisations"])
            try session.print(rows, in: Table("NAME", "YOUR ROLE")) { table, row in
                table.add(row.name, row.role?.rawValue ?? "-")
            }
        }
    }

    struct Add: AccountCommand {
        static let configuration = command("add", "Add an organisation.")

        @Argument(help: "The organisation.") var organisation: String
        @Flag(help: "Bring back a removed organisation. Its members see its former logs, requests and audit.")
        var restore = false
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let new = NewOrganisation(name: organisation, restore: restore ? true : nil)
            let added: Organisation = try await gateway.send(.post, ["organisations"], body: new)
            session.report(added, "added \(added.name)")
        }
    }

    struct Remove: AccountCommand {
        static let configuration = command("rm", "Remove an organisation that owns nothing. Its name stays reserved.")

        @Argument(help: "The organisation.") var organisation: String
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            try await gateway.perform(.delete, ["organisations", organisation])
            session.report(["removed": organisation], "removed \(organisation)")
        }
    }

    struct Members: AccountCommand {
        static let configuration = command("members", "List the members.")

        @Argument(help: "The organisation.") var organisation: String
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let rows: [OrganisationMember] = try await gateway.list(["organisations", organisation, "members"])
            try session.print(rows, in: Table("EMAIL", "NAME", "ROLE")) { table, row in
                table.add(row.email, row.name, row.role.rawValue)
            }
        }
    }

    struct SetMember: AccountCommand {
        static let configuration = command("set-member", "Add a member, or change their role.")

        @Argument(help: "The organisation.") var organisation: String
        @Argument(help: "The person.") var email: String
        @Argument(help: "Their role.") var role: Role
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let member: OrganisationMember = try await gateway.send(
                .put, ["organisations", organisation, "members", email], body: RoleChange(role: role))
            session.report(member, "\(member.email) is \(role.rawValue) of \(organisation)")
        }
    }

    struct RemoveMember: AccountCommand {
        static let configuration = command("rm-member", "Remove a member.")

        @Argument(help: "The organisation.") var organisation: String
        @Argument(help: "The person.") var email: String
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            try await gateway.perform(.delete, ["organisations", organisation, "members", email])
            session.report(["removed": email], "removed \(email)")
        }
    }
}
