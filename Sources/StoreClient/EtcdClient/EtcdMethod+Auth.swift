import EtcdAPI

extension EtcdMethod where Request == Etcdserverpb_AuthEnableRequest, Response == Etcdserverpb_AuthEnableResponse {
    /// `Auth.AuthEnable`.
    public static var authEnable: Self { Self(path: "/etcdserverpb.Auth/AuthEnable", isRepeatable: false) }
}

extension EtcdMethod where Request == Etcdserverpb_AuthDisableRequest, Response == Etcdserverpb_AuthDisableResponse {
    /// `Auth.AuthDisable`.
    public static var authDisable: Self { Self(path: "/etcdserverpb.Auth/AuthDisable", isRepeatable: false) }
}

extension EtcdMethod where Request == Etcdserverpb_AuthStatusRequest, Response == Etcdserverpb_AuthStatusResponse {
    /// `Auth.AuthStatus`.
    public static var authStatus: Self { Self(path: "/etcdserverpb.Auth/AuthStatus", isRepeatable: true) }
}

extension EtcdMethod where Request == Etcdserverpb_AuthUserAddRequest, Response == Etcdserverpb_AuthUserAddResponse {
    /// `Auth.UserAdd`.
    public static var userAdd: Self { Self(path: "/etcdserverpb.Auth/UserAdd", isRepeatable: false) }
}

extension EtcdMethod where Request == Etcdserverpb_AuthUserGetRequest, Response == Etcdserverpb_AuthUserGetResponse {
    /// `Auth.UserGet`.
    public static var userGet: Self { Self(path: "/etcdserverpb.Auth/UserGet", isRepeatable: true) }
}

extension EtcdMethod where Request == Etcdserverpb_AuthUserListRequest, Response == Etcdserverpb_AuthUserListResponse {
    /// `Auth.UserList`.
    public static var userList: Self { Self(path: "/etcdserverpb.Auth/UserList", isRepeatable: true) }
}

extension EtcdMethod
where Request == Etcdserverpb_AuthUserDeleteRequest, Response == Etcdserverpb_AuthUserDeleteResponse {
    /// `Auth.UserDelete`.
    public static var userDelete: Self { Self(path: "/etcdserverpb.Auth/UserDelete", isRepeatable: false) }
}

extension EtcdMethod
where Request == Etcdserverpb_AuthUserChangePasswordRequest, Response == Etcdserverpb_AuthUserChangePasswordResponse {
    /// `Auth.UserChangePassword`.
    public static var userChangePassword: Self {
        Self(path: "/etcdserverpb.Auth/UserChangePassword", isRepeatable: false)
    }
}

extension EtcdMethod
where Request == Etcdserverpb_AuthUserGrantRoleRequest, Response == Etcdserverpb_AuthUserGrantRoleResponse {
    /// `Auth.UserGrantRole`.
    public static var userGrantRole: Self { Self(path: "/etcdserverpb.Auth/UserGrantRole", isRepeatable: false) }
}

extension EtcdMethod
where Request == Etcdserverpb_AuthUserRevokeRoleRequest, Response == Etcdserverpb_AuthUserRevokeRoleResponse {
    /// `Auth.UserRevokeRole`.
    public static var userRevokeRole: Self { Self(path: "/etcdserverpb.Auth/UserRevokeRole", isRepeatable: false) }
}

extension EtcdMethod where Request == Etcdserverpb_AuthRoleAddRequest, Response == Etcdserverpb_AuthRoleAddResponse {
    /// `Auth.RoleAdd`.
    public static var roleAdd: Self { Self(path: "/etcdserverpb.Auth/RoleAdd", isRepeatable: false) }
}

extension EtcdMethod where Request == Etcdserverpb_AuthRoleGetRequest, Response == Etcdserverpb_AuthRoleGetResponse {
    /// `Auth.RoleGet`.
    public static var roleGet: Self { Self(path: "/etcdserverpb.Auth/RoleGet", isRepeatable: true) }
}

extension EtcdMethod where Request == Etcdserverpb_AuthRoleListRequest, Response == Etcdserverpb_AuthRoleListResponse {
    /// `Auth.RoleList`.
    public static var roleList: Self { Self(path: "/etcdserverpb.Auth/RoleList", isRepeatable: true) }
}

extension EtcdMethod
where Request == Etcdserverpb_AuthRoleDeleteRequest, Response == Etcdserverpb_AuthRoleDeleteResponse {
    /// `Auth.RoleDelete`.
    public static var roleDelete: Self { Self(path: "/etcdserverpb.Auth/RoleDelete", isRepeatable: false) }
}

extension EtcdMethod
where Request == Etcdserverpb_AuthRoleGrantPermissionRequest, Response == Etcdserverpb_AuthRoleGrantPermissionResponse {
    /// `Auth.RoleGrantPermission`.
    public static var roleGrantPermission: Self {
        Self(path: "/etcdserverpb.Auth/RoleGrantPermission", isRepeatable: false)
    }
}

extension EtcdMethod
where Request == Etcdserverpb_AuthRoleRevokePermissionRequest, Response == Etcdserverpb_AuthRoleRevokePermissionResponse
{
    /// `Auth.RoleRevokePermission`.
    public static var roleRevokePermission: Self {
        Self(path: "/etcdserverpb.Auth/RoleRevokePermission", isRepeatable: false)
    }
}
